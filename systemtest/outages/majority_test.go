//go:build slow

package outages_test

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
)

func TestNewcomerBehindAFirewallTakesNothingAndNamesTheLinks(t *testing.T) {
	t.Parallel()
	for _, busy := range []bool{false, true} {
		run(t, shape{members: 3, change: fewVnodes}, func(c *cluster) {
			before := c.newest()
			if busy {
				defer c.knock(c.all[:1])()
			}
			for _, m := range c.all {
				c.network.Cut("n3", m.id)
			}
			ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
			defer cancel()
			_, err := c.newMember(ctx, 3)
			if want := "no link to n0 at " + addressOf(0); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("busy: %t: got %v, want %q", busy, err, want)
			}
			c.wantSame(before, "a newcomer behind a firewall")
			if busy {
				return
			}

			if records := c.newest().Seq - before.Seq; records > 14 {
				t.Errorf("got %d records in two minutes, want that the calls become rare", records)
			}
			incidents := fmt.Sprint(c.all[0].Overview(c.t.Context()).Incidents)
			if strings.Count(incidents, "reaches the store, but not all members") != 1 {
				t.Errorf("got the incidents %s, want one that names the newcomer", incidents)
			}
		})
	}
}

// The others find its last record only after they have missed it, which looks like a sign of life.
func TestCoordinatorThatIsCutOffDuringAWriteNeverServesAlone(t *testing.T) {
	t.Parallel()
	for _, takes := range []int64{700, 800, 900} {
		run(t, shape{members: 5, both: true, change: fewVnodes}, func(c *cluster) {
			lone := c.all[0]
			c.pay(c.all[1], "0")
			lone.way.extra.Store(takes * int64(time.Millisecond))
			stop := c.knock(c.all[1:2])
			sleep(15 * time.Millisecond)
			heal := c.network.Isolate(lone.id)
			lone.way.extra.Store(0)
			for range 50 {
				if sleep(100 * time.Millisecond); len(c.newest().Assignment.Members) < 4 {
					t.Fatalf("a write of %d ms: got the members %v", takes, idsOf(c.newest()))
				}
			}
			if c.all[1].counts(lone) {
				t.Errorf("a write of %d ms: it is still a member", takes)
			}
			stop()
			heal()
			c.awaitBalance()
		})
	}
}

// The ledger of a busy coordinator has no gap for another writer, unless that asks for one.
func TestLargerGroupTakesTheClusterBackFromABusyMember(t *testing.T) {
	t.Parallel()
	run(t, shape{members: 3, change: fewVnodes}, func(c *cluster) {
		lone := c.all[0]
		stop := c.callers(100, c.all[:1])
		resume1, resume2 := frozen(c, c.all[1]), frozen(c, c.all[2])
		sleep(6 * time.Second)
		resume1()
		resume2()
		heal := c.network.Isolate(lone.id)
		if ids := idsOf(c.newest()); len(ids) != 1 {
			t.Fatalf("got the members %v, want one", ids)
		}
		sleep(12 * time.Second)
		if ids := idsOf(c.newest()); !slices.Equal(ids, []string{"n1", "n2"}) {
			t.Errorf("got the members %v, want the two others", ids)
		}
		heal()
		stop()
		c.awaitBalance()
	})
}

func TestMemberThatHasSteppedAsideKeepsItsStandbyAndServesAtOnceAsTheLast(t *testing.T) {
	t.Parallel()
	run(t, shape{members: 3, both: true}, func(c *cluster) {
		standby := c.pick(true).Status().Standby.Vnodes
		victim, heal := c.leaveOut(slowCaptures)
		heal()
		if got := victim.Status().Standby; got.Loaded != standby {
			t.Errorf("got %+v, want the %d copies that it had", got, standby)
		}

		well := c.without(victim)
		for _, m := range well {
			c.kill(m)
		}
		began := time.Now()
		if c.pay(victim, "0"); time.Since(began) > 2*time.Second {
			t.Errorf("a caller has waited for %v", time.Since(began))
		}
		c.all = slices.Concat([]*member{victim}, well) // the first one is audited
	})
}

func TestSlowKeyPutsNobodyOut(t *testing.T) {
	t.Parallel()
	run(t, shape{members: 3, change: fewVnodes}, func(c *cluster) {
		before := c.newest()
		c.slowKey(c.all[0])
		c.wantWarning("wait for the turns of its keys", c.all...)
		c.wantSame(before, "a slow key")
	})
}

// Its first member is back before the key has work again. With ten vnodes, the key stays where it has gone.
func TestKeyThatIsSlowToCaptureNowAndThenIsMovedOnlyOnce(t *testing.T) {
	t.Parallel()
	tenVnodes := func(cfg *sheaf.Config) { cfg.State.VnodeCapacity = 10 }
	run(t, shape{members: 3, change: tenVnodes}, func(c *cluster) {
		began := time.Now()
		for range 3 {
			sleep(time.Minute)
			for range 9 {
				c.pay(c.all[0], slowAccount)
			}
		}
		c.wantWarning("a move has not helped", c.all...)
		if moves := c.moves(c.all[0], began); moves > 2 {
			t.Errorf("got %d moves, want that one member leaves and returns", moves)
		}
	})
}

// A takeover by the new version would migrate the states.
func TestCanaryLeavesAnIdleClusterAlone(t *testing.T) {
	t.Parallel()
	run(t, shape{members: 3, change: fewVnodes}, func(c *cluster) {
		c.version = 1
		c.replace(2)
		before := c.newest()
		sleep(4 * time.Minute)
		c.wantSame(before, "a quiet time")
	})
}

// The limit is that of the whole process, so this test runs alone.
func TestStandbyYieldsToMemory(t *testing.T) {
	run(t, shape{members: 3, both: true, change: fewVnodes}, func(c *cluster) {
		m := c.all[0]
		wantCopies := func(share float64, complete bool) {
			t.Helper()
			live, _ := local.Memory()
			defer debug.SetMemoryLimit(debug.SetMemoryLimit(int64(float64(live.Bytes) / share)))
			sleep(3 * time.Second)
			st := m.Status()
			warns := slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
				return p.Kind == api.ProblemMemory && strings.Contains(p.Err.Error(), "the standby has only 0 of")
			})
			if complete != (st.Standby.Loaded == st.Standby.Vnodes) || warns == complete {
				t.Errorf("at %v of the limit: got %+v and %q", share, st.Standby, c.warnings(m))
			}
		}

		ballast := make([]byte, 1<<30) // its pages are never touched
		runtime.GC()
		runtime.GC() // only the second one empties the pools that earlier tests have filled
		wantCopies(0.8, true)
		wantCopies(0.87, false)
		wantCopies(0.8, false)
		wantCopies(0.6, true)
		runtime.KeepAlive(ballast)
	})
}
