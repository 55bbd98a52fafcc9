package systemtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/layout"
)

// I8: an epoch that is larger than the bound of captures is written in parts. While the store takes none, the vnodes wait and answer reads. And
// the epoch gets its time while segments arrive, however long all of them take.
func TestLargeEpochIsWrittenInParts(t *testing.T) {
	if testing.Short() {
		t.Skip("a hundred megabytes of state")
	}
	t.Parallel()
	const keys, slack = 26_000, 16 << 20 // a few vnodes capture at once
	events, padding := make([]event, keys), strings.Repeat(" ", 4000)
	for i := range events {
		events[i] = event{Key: fmt.Sprint(i, padding), Add: int64(i + 1)}
	}
	for _, from := range []string{"producer", "source"} {
		t.Run(from, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				cfg := small()
				cfg.State.VnodeCapacity, cfg.Epoch, cfg.SealTimeout = 64, time.Minute, 100*time.Millisecond
				in := s.open(cfg, tallies())
				p := producer(t, in, "p")
				send(t, p, event{Key: "first", Do: del})
				flush(t, p)
				quiet(time.Second)
				s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: layout.Segment + "*", Delay: 10 * time.Second})
				if from == "source" {
					attach(t, in, "log", scripted(events))
				} else {
					send(t, p, events...)
				}
				eventually(t, "captures to wait", func() bool {
					quiet(time.Second)
					return slices.ContainsFunc(in.Status().Held, func(why string) bool { return strings.HasPrefix(why, "captures take") })
				})
				began := time.Now()
				for i := range 200 {
					if got, _, err := in.Get(t.Context(), events[i].Key); err != nil || got != events[i].Add || time.Since(began) > time.Second {
						t.Fatalf("get key %d: got %d, %v after %v", i, got, err, time.Since(began))
					}
				}
				for _, b := range in.Status().Bounds {
					if b.Name == "captures" && b.Bytes > b.Limit+slack {
						t.Errorf("captures take %d bytes, with a limit of %d", b.Bytes, b.Limit)
					}
				}
				flush(t, in)
				if st := in.Status(); st.Segments < 5 || st.Counts.Abandoned > 0 {
					t.Errorf("got %d segments and %d attempts that were given up", st.Segments, st.Counts.Abandoned)
				}
				s.crash(in)
				got := live(t, s.open(cfg, tallies()))
				if len(got) != keys || slices.ContainsFunc(events, func(e event) bool { return got[e.Key] != e.Add }) {
					t.Errorf("after a crash there are %d keys, want %d, or one is wrong", len(got), keys)
				}
			})
		})
	}
}
