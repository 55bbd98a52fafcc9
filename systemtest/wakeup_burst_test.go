//go:build slow

package systemtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestWakeupsThatAreDueAtOnceAreNotTakenForALoop(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	const keys = 3000
	app := sending(func(turn *sheaf.Turn, s *int64, e event) error {
		switch {
		case strings.HasPrefix(e.Key, "timer"):
			turn.WakeAt(turn.Now().Add(time.Hour))
		case e.Key == "relay":
			sheaf.Send(turn, event{Key: "invoices"})
			sheaf.Send(turn, event{Key: "mails"})
		}
		*s++
		return nil
	})
	app.Wake = func(turn *sheaf.Turn, _ string, _ *int64) error {
		sheaf.Send(turn, event{Key: "relay"})
		turn.Delete()
		return nil
	}
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.SendBytes = 64 << 10
		in := s.open(cfg, app)
		p := producer(t, in, "p")
		for i := range keys {
			send(t, p, event{Key: fmt.Sprint("timer", i)})
		}
		closeAll(t, in)
		quiet(2 * time.Hour)
		in = s.open(cfg, app)
		quiet(time.Minute)
		wantTallies(t, "after the outage", live(t, in), map[string]int64{"relay": keys, "invoices": keys, "mails": keys})
		healthy(t, in)
	})
}
