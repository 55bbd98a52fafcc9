//go:build slow

package bridge_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// timedLists sets a timer at the number 1, which appends -1.
func timedLists(idle time.Duration) app {
	a := lists()
	a.FollowSources, a.IdleAfter = true, idle
	a.Update = func(turn *sheaf.Turn, s *[]int, w word) error {
		if *s = append(*s, w.N); w.N == 1 {
			turn.WakeAt(turn.Now().Add(5 * time.Second))
		}
		return nil
	}
	a.Wake = func(_ *sheaf.Turn, _ string, s *[]int) error { *s = append(*s, -1); return nil }
	return a
}

// UpTo has named line 2, but the producer has not finished that demand.
func TestTimerWaitsForALineThatUpToHasNamed(t *testing.T) {
	for _, how := range []string{"slow", "panics"} {
		for _, idle := range []time.Duration{0, 2 * time.Second} {
			t.Run(fmt.Sprint(how, idle), func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					r := newRig(t, newSystem(), timedLists(idle), bridge.Config{})
					free := time.Now().Add(30 * time.Second)
					f := &textFile{put: func(_ actor.Context, _ *actor.PID, n uint64) bool {
						if n == 2 && time.Now().Before(free) {
							if how == "panics" {
								panic("a bad line")
							}
							<-time.After(time.Until(free))
						}
						return false
					}}
					f.lines.Store(linesOf("a", 2))
					f.start(t, r.system, r.inlet())
					<-time.After(time.Minute)
					if got := r.list("a"); !slices.Equal(got, []int{1, 2, -1}) {
						t.Errorf("got %v, want the timer (-1) last", got)
					}
				})
			})
		}
	}
}

// slowBucket is a store that can be slow or down.
type slowBucket struct {
	backend.Objects
	delay time.Duration
	down  atomic.Bool
}

func (b *slowBucket) Create(ctx context.Context, key string, data []byte) error {
	select {
	case <-time.After(b.delay):
	case <-ctx.Done():
		return ctx.Err()
	}
	if b.down.Load() {
		return errors.New("the bucket is down")
	}
	return b.Objects.Create(ctx, key, data)
}

func (b *slowBucket) rig(t *testing.T, a app) *rig {
	cfg := sheaf.Config{Epoch: 100 * time.Millisecond}
	cfg.State.VnodeCapacity = 4
	cfg.State.Cluster.Limits.History = 1 << 10
	ctx := storehook.With(t.Context(), func(o backend.Objects) backend.Objects { b.Objects = o; return b })
	in, err := sheaf.Open(ctx, cfg, a)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(context.Background()) })
	return &rig{t: t, system: newSystem(), in: in}
}

func TestBackpressureOfASlowBucketIsNoIdleness(t *testing.T) {
	bubble(t, func(t *testing.T) {
		b := &slowBucket{delay: 2 * time.Second}
		r := b.rig(t, timedLists(time.Second))
		var puts atomic.Int64
		f := &textFile{fingerprints: true, put: func(actor.Context, *actor.PID, uint64) bool {
			puts.Add(1)
			return false
		}}
		f.lines.Store(linesOf("a", 300))
		f.start(t, r.system, r.inlet())
		<-time.After(10 * time.Second)
		b.down.Store(true)
		<-time.After(time.Minute)
		b.down.Store(false)
		<-time.After(4 * time.Minute)
		got := r.list("a")
		if len(got) != 301 || got[300] != -1 || !slices.IsSorted(got[:300]) || puts.Load() > 330 {
			t.Errorf("%d events, the timer at %d, %d puts", len(got), slices.Index(got, -1), puts.Load())
		}
	})
}

// The inlet cannot know what it lacks, and must not count as idle either.
func TestTimerWaitsWhileTheLogCannotBeRead(t *testing.T) {
	for fault, warning := range map[string]string{"replaced": "log has changed", "gone": "no longer calls Demand.UpTo"} {
		t.Run(fault, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				a := timedLists(30 * time.Second)
				r := newRig(t, newSystem(), a, bridge.Config{})
				inlet := r.inlet()
				var faulty atomic.Bool
				var last atomic.Uint64
				last.Store(1)
				r.spawn(func(c actor.Context) {
					switch m := c.Message().(type) {
					case *actor.Started:
						bridge.SupplyWithFingerprints(c, inlet, func(uint64) []byte { return fmt.Append(nil, faulty.Load()) })
					case bridge.Demand:
						if fault == "gone" && faulty.Load() {
							return
						}
						for n := range m.UpTo(last.Load()) {
							bridge.Put(c, inlet, n, word{"a", int(n)})
						}
					}
				})
				<-time.After(time.Second)
				faulty.Store(true)
				last.Store(2)
				<-time.After(2 * time.Minute)
				r.awaitProblem(warning)
				r.wantLines("a", 1, 1)

				faulty.Store(false)
				<-time.After(time.Minute)
				if got := r.list("a"); !slices.Equal(got, []int{1, 2, -1}) {
					t.Errorf("got %v, want the timer (-1) last", got)
				}
			})
		})
	}
}

// Each demand before the outage has found a message, so none has shown that the producer answers all.
func TestTimerWaitsWhileABusyLogCannotBeRead(t *testing.T) {
	const queryTime, outage = 300 * time.Millisecond, 2 * time.Minute
	for name, newest := range map[string]func(m bridge.Demand, age time.Duration) uint64{
		"it grows":        func(_ bridge.Demand, age time.Duration) uint64 { return uint64(age / (queryTime / 2)) },
		"it is a backlog": func(m bridge.Demand, _ time.Duration) uint64 { return m.To },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, newSystem(), timedLists(30*time.Second), bridge.Config{})
				inlet, began := r.inlet(), time.Now()
				r.spawn(func(c actor.Context) {
					switch m := c.Message().(type) {
					case *actor.Started:
						bridge.Supply(c, inlet)
					case bridge.Demand:
						<-time.After(queryTime)
						age := time.Since(began)
						if age > 5*queryTime {
							return
						}
						for n := range m.UpTo(newest(m, age)) {
							bridge.Put(c, inlet, n, word{"a", int(n)})
						}
					}
				})
				<-time.After(outage)
				if got := r.list("a"); len(got) == 0 || slices.Contains(got, -1) {
					t.Errorf("got %v, want some lines and no timer (-1)", got)
				}
				r.awaitProblem("no longer calls Demand.UpTo")
			})
		})
	}
}
