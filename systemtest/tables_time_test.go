//go:build slow

package systemtest_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

func TestManyWakeupsAtOnceStayWithinTheMemory(t *testing.T) {
	t.Parallel()
	const keys = 4 * manyKeys // an epoch takes whole blocks, so a vnode needs more than two
	bubble(t, func(t *testing.T, s *store) {
		app, due := tallies(), time.Now().Add(time.Hour)
		var woken atomic.Int64
		app.Update = func(turn *sheaf.Turn, n *int64, e event) error {
			if !turn.Existed() {
				turn.WakeAt(due)
			}
			return tally(turn, n, e)
		}
		app.Wake = func(_ *sheaf.Turn, _ string, n *int64) error {
			*n *= 10
			woken.Add(1)
			return nil
		}
		x := s.openTabled(app, map[string]int64{})
		first := producer(t, x.tallyInstance, "first")
		valueOf(first.SendBatch(t.Context(), oneEach(x.want, 0, keys)))(t)
		flush(t, first)
		x = x.restart(app)
		for k := range x.want {
			x.want[k] *= 10
		}
		p := producer(t, x.tallyInstance, "p")
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: 100 * time.Millisecond})
		quiet(time.Until(due) - time.Second)
		eventually(t, "the first wake-ups", func() bool { return woken.Load() > 0 })
		if quiet(50 * time.Millisecond); woken.Load() > keys/2 {
			t.Errorf("%d wake-ups have run in one epoch", woken.Load())
		}
		valueOf(p.SendBatch(t.Context(), oneEach(x.want, 0, 100)))(t) // each comes after the wake-up of its key
		eventually(t, "all wake-ups", func() bool { return woken.Load() == keys })
		quiet(time.Second) // the last ones are sealed
		x.wantSmall("after the wake-ups")
		x = x.restart(app)
		if quiet(time.Minute); woken.Load() != keys {
			t.Errorf("%d wake-ups have run, want %d", woken.Load(), keys)
		}
		x.wantRight("after a restart")
	})
}

// After the end of all sources, a key whose wake-up sets the next one wakes up to a hundred times.
func TestLastWakeupsOfTablesRunAsInMemory(t *testing.T) {
	t.Parallel()
	for chain, leastEpochs := range map[int64]sheaf.Epoch{3: 3, 1000: 1} {
		bubble(t, func(t *testing.T, s *store) {
			app, begin := tallies(), time.Now().Add(-time.Hour)
			app.TimeOf = func(event) time.Time { return begin }
			app.Update = func(turn *sheaf.Turn, n *int64, e event) error {
				turn.WakeAt(begin.Add(time.Minute))
				return tally(turn, n, e)
			}
			var calls atomic.Int64
			app.Wake = func(turn *sheaf.Turn, _ string, n *int64) error {
				if calls.Add(1) == manyKeys {
					panic("the vnode restarts amid the last wake-ups")
				}
				if *n++; *n <= chain {
					turn.WakeAt(turn.Now().Add(time.Minute))
				}
				return nil
			}
			x := s.openTabled(app, map[string]int64{})
			s.faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: time.Millisecond})
			<-attach(t, x.tallyInstance, "log", &script{events: oneEach(x.want, 0, manyKeys), chunk: 50, every: 30 * time.Millisecond})
			first := x.Status().Epoch
			valueOf(0, x.Settle(t.Context()))(t)
			for k := range x.want {
				x.want[k] += min(chain, 100)
			}
			if wantTallies(t, "at the end", live(t, x.tallyInstance), x.want); x.Status().Epoch < first+leastEpochs {
				t.Errorf("chains of %d took the epochs from %d to %d", chain, first, x.Status().Epoch)
			}
		})
	}
}

func TestMoveFindsItsTablesCopied(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		open := func(id string, memory backend.Size) *tabled {
			cfg, x := elastic("mem://", id), &tabled{s: c.s, disk: new(disktest.Disk)}
			cfg.State.Cluster, cfg.State.Memory, cfg.Membership = backend.Cluster{Listen: addressOf(id)}, memory, c.roster.Membership(0)
			x.tallyInstance = valueOf(sheaf.Open(storehook.WithTables(c.on(t.Context(), c.s.objects), storehook.Tables{Disk: x.disk}), cfg, tallies()))(t)
			abortAtEnd(t, x.tallyInstance)
			return x
		}
		first := open("n0", littleMemory)
		first.want = map[string]int64{}
		first.addTo(0, manyKeys)
		quiet(time.Second)
		_, before := first.disk.Use()
		for i, memory := range []backend.Size{littleMemory, 0} {
			next := open(fmt.Sprint("n", i+1), memory)
			eventually(t, "the move", func() bool { st := next.Status(); return st.Owned > 0 && st.Restored == st.Owned })
			next.want = first.want
			next.wantRight("after the move")
			if got := next.Status().Tables; memory != 0 && (got.Reads == 0 || got.StoreReads != 0) {
				t.Errorf("the new owner has %+v", got)
			}
		}
		quiet(time.Second)
		if _, now := first.disk.Use(); now > before/2 {
			t.Errorf("with a third of its vnodes, a member keeps %d of %d bytes", now, before)
		}
		first.addTo(0, 1000)
		first.wantRight("with and without the setting")
	})
}
