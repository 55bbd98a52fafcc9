//go:build slow

package systemtest_test

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// Small events may each bring a large state, and a vnode cannot refuse them.
func TestBurstForLargeStatesWaitsForMemory(t *testing.T) {
	t.Parallel()
	checkBurstsForLargeStates(t)
}

// With one processor, a burst right after Open begins before any vnode has had its first turn.
func TestBurstBeforeTheFirstTurnWaitsForMemory(t *testing.T) {
	before := runtime.GOMAXPROCS(1)
	defer runtime.GOMAXPROCS(before)
	checkBurstsForLargeStates(t)
}

// checkBurstsForLargeStates stores large states, and then changes them all after each of two starts.
func checkBurstsForLargeStates(t *testing.T) {
	t.Helper()
	const keys, size, memory = 600, 20 << 10, 1 << 20
	bubble(t, func(t *testing.T, s *store) {
		var turns atomic.Int64
		app := sheaf.App[string, event, []byte]{
			Name: "documents", KeyOf: func(e event) string { return e.Key },
			Update: func(_ *sheaf.Turn, state *[]byte, _ event) error {
				turns.Add(1)
				*state = make([]byte, size)
				return nil
			},
		}
		cfg, events := small(), oneEach(map[string]int64{}, 0, keys)
		cfg.State.Memory = memory
		for round, way := range []string{"SendBatch", "Send", "a source"} {
			faults := backendtest.NewFaults(s.objects, 1)
			in := valueOf(sheaf.Open(storehook.With(t.Context(), func(backend.Objects) backend.Objects { return faults }), cfg, app))(t)
			p := valueOf(in.Producer(t.Context(), "p"))(t)
			faults.Add(backendtest.Rule{Op: backendtest.Get, Key: "segment/*", Delay: 10 * time.Millisecond})
			faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: 100 * time.Millisecond})
			switch way {
			case "SendBatch":
				valueOf(p.SendBatch(t.Context(), events))(t)
			case "Send":
				go func() {
					for _, e := range events {
						if _, err := p.Send(t.Context(), e); err != nil {
							t.Error(err)
						}
					}
				}()
			default:
				valueOf(in.Attach(t.Context(), "log", &script{events: events, chunk: keys}))(t)
			}
			var peak int64
			eventually(t, "all turns", func() bool {
				peak = max(peak, in.Status().Tables.StateBytes)
				return turns.Load() >= int64(keys*(round+1))
			})
			if valueOf(0, in.Close(t.Context()))(t); round > 0 && peak > 2*memory {
				t.Errorf("with %s, the states took %d bytes of memory, want about %d", way, peak, memory)
			}
		}
	})
}

func TestDeletedLargeEntriesFreeTheirTables(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.State.Memory = 256 << 10
		in := valueOf(sheaf.Open(storehook.With(t.Context(), func(backend.Objects) backend.Objects { return s.objects }), cfg, sheaf.App[string, event, []byte]{
			Name: "documents", KeyOf: func(e event) string { return e.Key },
			Update: func(turn *sheaf.Turn, state *[]byte, e event) error {
				if *state = make([]byte, e.Add); e.Do == del {
					turn.Delete()
				}
				return nil
			},
		}))(t)
		p := valueOf(in.Producer(t.Context(), "p"))(t)
		seal := func(events []event, size int64, do verb) int64 {
			for i := range events {
				events[i].Add, events[i].Do = size, do
			}
			valueOf(p.SendBatch(t.Context(), events))(t)
			flush(t, p)
			return in.Status().Bytes
		}
		all := oneEach(map[string]int64{}, 0, 8000)
		before := seal(all[100:], 1, add)
		seal(all[:100], 40<<10, add)
		seal(all[100:], 1, add)
		seal(all[:100], 0, del)
		for range 40 {
			seal(all[100:101], 1, add)
		}
		if got := in.Status().Bytes; got > 3*before {
			t.Errorf("the store has %d bytes, and had %d before the large states", got, before)
		}
		valueOf(0, in.Close(t.Context()))(t)
	})
}
