//go:build slow

package systemtest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// TestWakeupsRunAfterEachFile: a nightly job attaches one file after the other. It must not matter whether a file takes one epoch or many.
func TestWakeupsRunAfterEachFile(t *testing.T) {
	t.Parallel()
	for _, pause := range []time.Duration{0, time.Second} {
		bubble(t, func(t *testing.T, s *store) {
			app := tallies()
			app.TimeOf = func(e event) time.Time { return time.Date(2001, 1, int(e.Add), 0, 0, 0, 0, time.UTC) }
			app.Update = func(turn *sheaf.Turn, _ *int64, _ event) error { turn.WakeAt(turn.Now().Add(time.Hour)); return nil }
			app.Wake = func(_ *sheaf.Turn, _ string, wakes *int64) error { *wakes++; return nil }
			in := s.open(small(), app)
			for day := range int64(3) {
				ended(t, in, attach(t, in, fmt.Sprint("day ", day), &script{events: []event{{Key: "a", Add: day}}, every: pause}))
				flush(t, in)
				wantTallies(t, fmt.Sprint("wake-ups, with pauses of ", pause), live(t, in), map[string]int64{"a": day + 1})
			}
		})
	}
}
