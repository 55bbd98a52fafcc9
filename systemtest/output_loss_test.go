//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// taker is a sink of an output that can be down.
type taker struct {
	mu   sync.Mutex
	down bool
	all  []int64
}

func (s *taker) Emit(_ context.Context, m sheaf.Messages[int64]) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return errors.New("down")
	}
	for _, x := range m.All {
		s.all = append(s.all, x.Value)
	}
	return nil
}

func (s *taker) set(down bool) { s.mu.Lock(); defer s.mu.Unlock(); s.down = down }

// A store loses objects. A sink that has all messages goes on. Parked messages outlive segments and records. If they are lost,
// a problem says so; the app goes on.
func TestOutputOutlivesALostStore(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	segmentsApart(t)
	for _, lost := range []string{"", "segment/", "ledger/"} {
		for _, down := range []bool{false, true} {
			t.Run(fmt.Sprintf("%q down=%t", lost, down), func(t *testing.T) {
				t.Parallel()
				bubble(t, func(t *testing.T, s *store) {
					cfg := small()
					cfg.Retain = 4
					out, sink := sheaf.NewOutput[int64]("sums"), &taker{}
					app := tallies(&inbox{})
					app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
						*s += e.Add
						out.Emit(turn, *s)
						return nil
					}
					app.Outputs = append(app.Outputs, out.To(sink))
					in := s.open(cfg, app)
					p := producer(t, in, "p")
					for i := range 40 {
						if i == 35 {
							sink.set(down)
						}
						send(t, p, event{Key: "a", Add: 1})
						flush(t, p)
					}
					quiet(10 * time.Second)
					s.lose(lost)
					sendFor(t, p, 3*time.Minute)
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					if err := p.Flush(ctx); err != nil {
						t.Errorf("flush: %v", err)
					}
					if down {
						s.crash(in) // it may have the parked messages in memory
						in = s.open(cfg, app)
					}
					sink.set(false)
					quiet(3 * time.Minute)
					problems := fmt.Sprint(in.Status().Problems)
					gone := down && lost == ""
					if strings.Contains(problems, "sheaf drop-output") != gone || !gone && problems != "[]" {
						t.Errorf("the problems are %s", problems)
					}
					if !gone && len(sink.all) <= 40 {
						t.Errorf("the sink has %d messages, none of them from after the loss", len(sink.all))
					}
					s.crash(in)
					s.open(cfg, app)
				})
			})
		}
	}
}
