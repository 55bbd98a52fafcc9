//go:build slow

package presences_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// Each of twelve rooms has presences on the victim, so some lose their owner too. Bob resumes, and Ann does not.
func TestLostMemberLeavesNoGhost(t *testing.T) {
	for _, fault := range []string{"kill", "cut", "close"} {
		for role, offset := range map[string]int{"coordinator": 0, "follower": 1} {
			t.Run(fault+" "+role, func(t *testing.T) {
				inCluster(t, func(t *testing.T, c *cluster) { loseMember(t, c, fault, (c.Coordinator()+offset)%3) })
			})
		}
	}
}

func loseMember(t *testing.T, c *cluster, fault string, victim int) {
	other := c.Member((victim + 1) % 3)
	var anns, bobs []*tab
	for i := range 12 {
		anns = append(anns, open(t, c.Member(victim), fmt.Sprint(i), "ann"))
		bobs = append(bobs, open(t, c.Member(victim), fmt.Sprint(i), "bob"))
	}
	synctest.Sleep(3 * time.Second)

	began := time.Now()
	switch fault {
	case "kill":
		c.Crash(victim)
	case "cut":
		c.Cut(victim)
	default:
		must(t, c.Member(victim).Close(t.Context()))
	}
	for i, bob := range bobs {
		anns[i].wantEnd(t, entity.ErrPresenceLost)
		if again := open(t, other, fmt.Sprint(i), "bob"); again.ID() != bob.ID() {
			t.Errorf("bob has another presence in room %d", i)
		}
	}
	synctest.Sleep(time.Minute)
	c.Heal()
	synctest.Sleep(time.Minute)

	for i := range 12 {
		took := wantLog(t, other, fmt.Sprint(i), "ann joined, bob joined, ann left").Sub(began)
		if took < grace || took > 20*time.Second {
			t.Errorf("ann has left room %d after %v, want 15 to 20 s", i, took)
		}
	}
}

// The join has waited for a holder, and runs long after the sweep for its member.
func TestJoinOfALostMemberLeaves(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		victim := (c.Coordinator() + 1) % 3
		lost, other := c.Member(victim), c.Member((victim+1)%3)
		go func() { _ = entity.Tell(t.Context(), other, "r", nap{time.Minute}) }()
		synctest.Sleep(time.Second)
		go func() { _, _ = entity.Join(t.Context(), lost, "r", "", guest{Name: "ann"}) }()
		synctest.Sleep(3 * time.Second)
		c.Crash(victim)
		synctest.Sleep(2 * time.Minute)
		wantLog(t, other, "r", "awake, ann joined, ann left")
	})
}

func openOnDisk(t *testing.T, dir string, a app) *instance {
	t.Helper()
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Disk(dir)}, a)
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

// At the crash, the joins are only in the journal.
func TestRestartGivesAGrace(t *testing.T) {
	t.Parallel()
	for _, crashes := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			in := openOnDisk(t, dir, newApp())
			open(t, in, "r", "ann")
			bob := open(t, in, "r", "bob")
			if crashes {
				releasetest.Crash(in)
			} else {
				must(t, in.Close(t.Context()))
			}
			bob.wantEnd(t, entity.ErrPresenceLost)
			synctest.Sleep(time.Hour)

			in = openOnDisk(t, dir, newApp())
			opened := time.Now()
			synctest.Sleep(grace - time.Second)
			open(t, in, "r", "bob")
			synctest.Sleep(time.Minute)
			if took := wantLog(t, in, "r", "ann joined, bob joined, ann left").Sub(opened); took > 20*time.Second {
				t.Errorf("ann has left %v after the start", took)
			}
		})
	}
}

func TestReleaseWithoutTheVisitIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		in := openOnDisk(t, dir, entity.NewApp[kinds]("rooms", entity.Joins[guest](), entity.Joins[lurker]()))
		open(t, in, "r", "ann")
		must(t, in.Close(t.Context()))

		next := entity.NewApp[kinds]("rooms", entity.Joins[lurker]())
		next.Version = 1
		if in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Disk(dir)}, next); err == nil {
			releasetest.Crash(in)
			t.Error("a release has opened that could never run Leave")
		}
	})
}

// The migration gives each name a title. So only a join with that is the same visit.
func TestMigratedVisitResumes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		in := openOnDisk(t, dir, newApp())
		open(t, in, "r", "ann")
		must(t, in.Close(t.Context()))

		next := newApp(entity.MigrateFrom[guest](0, func(g guest) guest { return guest{Name: "dr " + g.Name} }))
		next.Version = 1
		in = openOnDisk(t, dir, next)
		for _, name := range []string{"dr ann", "ann"} {
			_, err := entity.Join(t.Context(), in, "r", "ann", guest{Name: name})
			must(t, err)
		}
		synctest.Sleep(time.Minute)
		wantLog(t, in, "r", "ann joined, ann joined")
	})
}
