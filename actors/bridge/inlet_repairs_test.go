//go:build slow

package bridge_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

func TestSkipPassesALineAtWhichTheProducerPanics(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		f := &textFile{put: func(_ actor.Context, _ *actor.PID, n uint64) bool {
			if n == 5 {
				panic("a bad line")
			}
			return false
		}}
		f.lines.Store(linesOf("a", 10))
		f.start(t, r.system, r.inlet())
		<-time.After(time.Minute)
		wantError(t, "skip", r.in.SkipEvent(t.Context(), "lines", 5), nil)
		<-time.After(3 * time.Minute)
		r.wantCount("a", 9)
	})
}

func TestRepairsOfAnEndedInletThatStillRuns(t *testing.T) {
	for _, repair := range []string{"reopen", "forget"} {
		t.Run(repair, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r, f := newRig(t, newSystem(), lists(), bridge.Config{}), &textFile{ends: true}
				f.lines.Store(linesOf("a", 10))
				inlet := r.inlet()
				producer := f.start(t, r.system, inlet)
				eventually(t, "the end", func() bool { return f.last.Load() != nil && f.last.Load().Ended })
				r.stop(producer)
				if repair == "forget" {
					wantError(t, repair, r.in.ForgetSource(t.Context(), "lines"), nil)
					began, epoch := time.Now(), r.in.Status().Epoch
					r.stop(inlet)
					took := time.Since(began)
					<-time.After(time.Minute)
					if epochs := r.in.Status().Epoch - epoch; took > time.Second || epochs > 5 {
						t.Errorf("the stop took %v, and %d epochs followed in a minute", took, epochs)
					}
					return
				}
				wantError(t, repair, r.in.ReopenSource(t.Context(), "lines"), nil)
				more := new(textFile)
				more.lines.Store(linesOf("a", 15))
				more.start(t, r.system, inlet)
				<-time.After(time.Minute)
				r.wantCount("a", 15)
				if last := more.last.Load(); last.Ended {
					t.Errorf("a demand says Ended, but the cuts are %+v", r.in.Cuts())
				}
			})
		})
	}
}

// A copy of the store stands for a rollback. The producer stays.
func TestRollbackBeforeTheEndReadsTheLogAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		dir, system := t.TempDir(), newSystem()
		r, f := rigOn(t, system, dir, lists()), &textFile{fingerprints: true}
		f.lines.Store(linesOf("a", 40))
		inlet := r.inlet()
		producer := f.start(t, system, inlet)
		f.awaitSealed(t, 40)
		earlier := crashImage(t, dir)
		r.stop(producer)
		f = &textFile{fingerprints: true, ends: true}
		f.lines.Store(linesOf("a", 100))
		f.start(t, system, inlet)
		eventually(t, "the end", func() bool { return f.last.Load() != nil && f.last.Load().Ended })
		r.stop(inlet)
		r = rigOn(t, system, earlier, lists())
		r.inlet()
		<-time.After(20 * time.Second)
		r.wantLines("a", 1, 100)
		if !r.in.Cuts()[0].Ended || problems(r.in) != "" {
			t.Errorf("%+v; problems: %s", r.in.Cuts(), problems(r.in))
		}
	})
}

func TestSkipsOfBlockedMissingAndLastMessages(t *testing.T) {
	for _, order := range [][]uint64{{3, 5, 8}, {8, 3, 5}} {
		for _, pause := range []time.Duration{0, 10 * time.Second} {
			t.Run(fmt.Sprint(order, pause), func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					never := make(chan struct{})
					var blocked atomic.Int64
					r := newRig(t, newSystem(), blockingLists(never, &blocked), bridge.Config{})
					defer close(never)
					f := &textFile{ends: true, fingerprints: true, put: func(c actor.Context, to *actor.PID, n uint64) bool {
						if n == 3 {
							bridge.Put(c, to, n, word{"a", 3}, word{"b", -3}, word{"a", 3})
						}
						return n == 3 || n == 5 || n == 8
					}}
					f.lines.Store(linesOf("a", 8))
					f.start(t, r.system, r.inlet())
					<-time.After(20 * time.Second)
					for _, n := range order {
						wantError(t, "skip", r.in.SkipEvent(t.Context(), "lines", n), nil)
						<-time.After(pause)
					}
					<-time.After(time.Minute)
					if got := r.list("a"); !slices.Equal(got, []int{1, 2, 4, 6, 7}) || !f.last.Load().Ended {
						t.Errorf("got %v, %+v, %d blocked; problems: %s", got, *f.last.Load(), blocked.Load(), problems(r.in))
					}
				})
			})
		}
	}
}

func blockingLists(never chan struct{}, blocked *atomic.Int64) app {
	a := lists()
	a.Update = func(_ *sheaf.Turn, s *[]int, w word) error {
		if w.N == -3 {
			blocked.Add(1)
			<-never
		}
		*s = append(*s, w.N)
		return nil
	}
	return a
}

func TestSkipsOfAResumableProducer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		never := make(chan struct{})
		var blocked atomic.Int64
		r := newRig(t, newSystem(), blockingLists(never, &blocked), bridge.Config{})
		defer close(never)
		p, err := r.in.Resumable(t.Context(), "rows")
		wantError(t, "open", err, nil)
		for i, w := range []word{{"a", 1}, {"a", 2}, {"b", -3}, {"a", 4}} {
			wantError(t, "send", p.Send(t.Context(), uint64(i+1), w), nil)
		}
		<-time.After(20 * time.Second)
		for _, n := range []uint64{8, 3, 5} {
			wantError(t, "skip", r.in.SkipEvent(t.Context(), "rows", n), nil)
		}
		<-time.After(time.Minute)
		if got := r.list("a"); !slices.Equal(got, []int{1, 2, 4}) {
			t.Errorf("got %v, %d blocked; problems: %s", got, blocked.Load(), problems(r.in))
		}
	})
}
