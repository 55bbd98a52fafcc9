//go:build slow

package systemtest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/vnode"
)

// onSegments counts the requests of a kind for segments.
func onSegments(op backendtest.Op, stores ...*backendtest.Faults) (n int) {
	for _, f := range stores {
		for _, e := range f.Journal() {
			if e.Op == op && strings.HasPrefix(e.Key, layout.Segment) {
				n++
			}
		}
	}
	return n
}

// An epoch with one change has one segment, and chains stay short although each member writes only now and then.
func TestIdleMembersWriteNothing(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	segmentsApart(t)
	for _, sources := range []int{0, 1} {
		t.Run(fmt.Sprint("sources=", sources), func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *virtualCluster) {
				if sources > 0 {
					attach(t, c.all[1], "silent", &script{live: true})
				}
				const epochs = 300
				p, want, r := producer(t, c.all[0], "p"), map[string]int64{}, rand.New(rand.NewPCG(1, 1))
				before := onSegments(backendtest.Create, c.faults...)
				for range epochs {
					k := fmt.Sprint("k", r.IntN(200))
					want[k]++
					send(t, p, event{Key: k, Add: 1})
					flush(t, p)
				}
				if n := onSegments(backendtest.Create, c.faults...) - before; n < epochs || n > epochs+epochs/20 {
					t.Errorf("%d epochs with one change have %d segments", epochs, n)
				}
				if n := c.s.opened().Newest.LongestChain(); n > 16 {
					t.Errorf("a chain has %d slices", n)
				}
				c.s.wantWhole()
				wantTallies(t, "the store", collect(t, c.all[0].At(t.Context(), c.all[0].Status().Epoch)), want)
			})
		})
	}
}

// keysOfVnodes returns one key for each of the first vnodes of a small store.
func keysOfVnodes(n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if k := fmt.Sprint("k", i); int(vnode.Of(vnode.NewKeyOps[string]().Hash(k), small().State.VnodeCapacity)) == len(keys) {
			keys = append(keys, k)
		}
	}
	return keys
}

// I10: no slice builds on a lost epoch here, since each epoch changes another vnode. And a crash has torn the last segment of each attempt.
func TestLostEndIsToldThoughVnodesRest(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p := producer(t, in, "p")
		for _, k := range keysOfVnodes(4) {
			send(t, p, event{Key: k, Add: 1})
			flush(t, p)
		}
		newest := in.Status().Record
		s.crash(in)
		for _, key := range []string{layout.Ledger + "head", layout.Record(newest), layout.Record(newest - 1)} {
			if err := s.objects.Delete(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
		for _, key := range s.keys(layout.Segment) {
			if err := s.objects.Create(t.Context(), path.Dir(key)+"/z-"+uuid.NewString(), []byte("sheafseg")); err != nil {
				t.Fatal(err)
			}
		}
		_, err := s.tryOpen(small(), tallies())
		if _, told := errors.AsType[*backend.LostEndError](err); !told {
			t.Errorf("open without the last two records: got %v, want a LostEndError", err)
		}
	})
}

// GetSealed reads a segment only for a key that has changed since the seal, on whichever member.
func TestGetSealedAsksTheVnodeFirst(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		in, p := c.all[0], producer(t, c.all[0], "p")
		get := func(k string, want int64, fromStore bool) {
			t.Helper()
			before := onSegments(backendtest.Get, c.faults[0])
			got, found, epoch, err := in.GetSealed(t.Context(), k)
			read := onSegments(backendtest.Get, c.faults[0]) > before
			if err != nil || got != want || found != (want != 0) || epoch != in.Status().Epoch || read != fromStore {
				t.Errorf("%s: got %d, %t of epoch %d, %v, from the store: %t; want %d, %t", k, got, found, epoch, err, read, want, fromStore)
			}
		}
		for i := range c.all {
			k := c.keyOf(i)
			get(k, 0, false)
			send(t, p, event{Key: k, Add: 5})
			flush(t, p)
			quiet(time.Millisecond)
			get(k, 5, false)
			held := c.faults[0].Add(backendtest.Rule{Op: backendtest.Create, Key: layout.Ledger + "0*", Hold: true})
			for n, e := range []event{{Key: k, Add: 1}, {Key: k, Do: del}} {
				send(t, p, e)
				quiet(100 * time.Millisecond) // it is applied and captured
				get(k, 5, n == 0)             // and it keeps what it has read
			}
			held.Release()
			c.faults[0].Remove(held)
			flush(t, p)
			quiet(time.Millisecond)
			get(k, 0, false)
		}
		send(t, p, event{Key: c.keyOf(1), Add: 7})
		flush(t, p)
		c.crash(1)
		get(c.keyOf(1), 7, true)
	})
}

// A backfill does not keep the windows of a whole epoch, and its end waits for no interval.
func TestBackfillLetsWindowsExpireEarly(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		const windows = 300_000
		app, cfg := tallies(), small()
		app.TimeOf = func(e event) time.Time { return time.Unix(e.Add, 0) }
		var opened, closed, most atomic.Int64
		app.Update = func(turn *sheaf.Turn, _ *int64, _ event) error {
			opened.Add(1)
			turn.WakeAt(turn.Now().Add(time.Second))
			return nil
		}
		app.Wake = func(turn *sheaf.Turn, _ string, _ *int64) error {
			if open := opened.Load() - closed.Add(1); open > most.Load() {
				most.Store(open)
			}
			turn.Delete()
			return nil
		}
		events := make([]event, windows)
		for i := range events {
			events[i] = event{Key: fmt.Sprint(i), Add: int64(i + 1)}
		}
		cfg.Epoch = time.Hour
		in, began := s.open(cfg, app), time.Now()
		attach(t, in, "old", &script{events: events, chunk: 1000, every: time.Millisecond})
		eventually(t, "all windows to expire", func() bool {
			keys := int64(0)
			for _, v := range in.Overview(t.Context()).Members[0].Vnodes {
				keys += v.Keys // as of its last capture
			}
			return closed.Load() == windows && keys == 0
		})
		if took := time.Since(began); most.Load() == 0 || most.Load() > windows/2 || took > time.Minute {
			t.Errorf("up to %d of %d windows were open, and the last one closed after %v", most.Load(), windows, took)
		}
	})
}
