//go:build slow

package bridge_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
)

func (r *rig) spawn(receive actor.ReceiveFunc) *actor.PID {
	pid := r.system.Root.Spawn(actor.PropsFromFunc(receive))
	r.t.Cleanup(func() { r.stop(pid) })
	return pid
}

func (r *rig) list(key string) []int {
	ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
	defer cancel()
	got, _, err := r.in.Get(ctx, key)
	if err != nil {
		r.t.Errorf("get: %v", err)
	}
	return got
}

func (r *rig) wantCount(key string, want int) {
	r.t.Helper()
	if got := len(r.list(key)); got != want {
		r.t.Errorf("%d lines are applied, want %d; problems: %s", got, want, problems(r.in))
	}
}

// textFile is a log of lines with its producer. Line n makes one event with the number n.
type textFile struct {
	ends, fingerprints bool
	put                func(c actor.Context, inlet *actor.PID, n uint64) bool // if true, the line is handled
	before             func()                                                 // runs at each demand

	lines   atomic.Pointer[[]string]
	last    atomic.Pointer[bridge.Demand]
	refusal atomic.Pointer[bridge.Refused]
}

func linesOf(text string, n int) *[]string { return new(slices.Repeat([]string{text}, n)) }

func (f *textFile) start(
	t *testing.T, system *actor.ActorSystem, inlet *actor.PID, opts ...actor.PropsOption,
) *actor.PID {
	var lines []string // as they were at the last demand
	pid := system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			if f.fingerprints {
				bridge.SupplyWithFingerprints(c, afar(inlet), func(n uint64) []byte { return []byte(lines[n-1]) })
			} else {
				bridge.Supply(c, afar(inlet))
			}
		case *bridge.Refused:
			f.refusal.Store(m)
		case bridge.Demand:
			if f.before != nil {
				f.before()
			}
			f.last.Store(&m)
			lines = *f.lines.Load()
			upTo := m.UpTo
			if f.ends {
				upTo = m.UpToEnd
			}
			for n := range upTo(uint64(len(lines))) {
				if f.put == nil || !f.put(c, afar(inlet), n) {
					bridge.Put(c, afar(inlet), n, word{lines[n-1], int(n)})
				}
			}
		}
	}, opts...))
	t.Cleanup(func() { _ = system.Root.StopFuture(pid).Wait() })
	return pid
}

func (f *textFile) awaitSealed(t *testing.T, n uint64) {
	t.Helper()
	eventually(t, fmt.Sprint("number ", n, " is sealed"), func() bool {
		return f.last.Load() != nil && f.last.Load().Sealed >= n
	})
}

// wantLines checks that a key has had the lines of a range, once and in order.
func (r *rig) wantLines(key string, from, to int) {
	r.t.Helper()
	var want []int
	for n := from; n <= to; n++ {
		want = append(want, n)
	}
	if got, _, err := r.in.Get(r.t.Context(), key); err != nil || !slices.Equal(got, want) {
		r.t.Errorf("key %s: got the lines %v (%v), want %d to %d", key, got, err, from, to)
	}
}

// rigOn returns a rig without a bridge, on a store in a folder.
func rigOn(t *testing.T, system *actor.ActorSystem, dir string, a app, change ...func(*sheaf.Config)) *rig {
	t.Helper()
	cfg := sheaf.Config{State: backend.Local(dir), Epoch: 100 * time.Millisecond}
	cfg.State.VnodeCapacity = 4
	for _, f := range change {
		f(&cfg)
	}
	in, err := sheaf.Open(t.Context(), cfg, a)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(t.Context()) })
	return &rig{t: t, system: system, in: in}
}

// crashImage returns a copy of a store, as a kill would leave it.
func crashImage(t *testing.T, dir string) string {
	synctest.Wait()
	image := t.TempDir()
	wantError(t, "copy", os.CopyFS(image, os.DirFS(dir)), nil)
	return image
}
