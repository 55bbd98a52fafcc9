package drill_test

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

func TestNextReleaseRolls(t *testing.T) {
	if !*runDrill {
		t.Skip("needs the flag -drill")
	}
	old := chosenRelease(t)
	programs := buildPrograms(t, old)
	for _, s := range []shape{elastic, static, single} {
		t.Run(string(s), func(t *testing.T) {
			c := newCluster(t, s, programs, old.level)
			c.startOld()
			c.rollForward()
			c.rollBack()
			c.rollAgainAndFinalize()
			c.keepOldOut()
			c.compare()
			c.wantOldToChangeNothing()
		})
	}
	t.Run("held", func(t *testing.T) {
		c := newCluster(t, single, programs, old.level)
		c.holdAlone()
		c.compare()
		c.wantOldToChangeNothing()
	})
}

// startOld starts all processes and the load.
func (c *cluster) startOld() {
	for _, id := range c.members {
		c.start(id, drill.Old)
	}
	c.load = startLoad(c)
	c.settle("start")
	if c.shape != single {
		c.start(drill.Client, drill.Old)
		c.start(drill.View, drill.Old)
		c.settle("an old client and an old view")
	}
	c.awaitLastingPoll(drill.Old)
}

// rollForward closes each member and the client, and starts the next release in its place.
func (c *cluster) rollForward() {
	for i, id := range c.members {
		c.replace(id, syscall.SIGTERM, drill.Next)
		if i < len(c.members)-1 {
			c.wantNoFinalize(id)
		}
	}
	c.runHeld()
	if c.shape != single {
		c.wantNoFinalize("n0")
		c.replace(drill.Client, syscall.SIGTERM, drill.Next)
	}
}

// rollBack kills each member, and starts the old release in its place.
func (c *cluster) rollBack() {
	for _, id := range slices.Backward(c.members) {
		c.replace(id, os.Kill, drill.Old)
	}
	c.awaitWayBack()
}

// rollAgainAndFinalize replaces the members once more, and raises the level.
func (c *cluster) rollAgainAndFinalize() {
	for _, id := range c.members[1:] {
		c.replace(id, os.Kill, drill.Next)
	}

	// An elastic cluster goes on without its last old member, which sleeps through all this.
	var frozen *process
	if c.shape == elastic {
		frozen = c.withdraw("n0")
		must(c.t, frozen.Suspend())
		c.settle("the old n0 is frozen")
	} else {
		c.replace("n0", os.Kill, drill.Next)
	}

	last := c.process(c.members[len(c.members)-1])
	c.await("finalize", last.finalize)
	c.level = drill.NextLevel
	if c.shape != single {
		c.wantOldViewToFail()
		c.stop(drill.View, syscall.SIGTERM)
		c.start(drill.View, drill.Next)
	}
	c.runFinalized()
	c.settle("finalized")

	if frozen != nil {
		c.wake(frozen)
	} else {
		c.stop("n0", os.Kill)
	}
}

// keepOldOut tries the old release as n0, which must not run, and as the client.
func (c *cluster) keepOldOut() {
	c.wantRefused(c.launch("n0", drill.Old))
	c.start("n0", drill.Next)
	coordinator := c.settle("the old n0 was kept out")
	if c.shape != single {
		c.replace(coordinator, os.Kill, drill.Next)                     // the level outlasts a term
		c.wantRefused(c.launch(drill.Client, drill.Old, "-opening=3s")) // it tries for so long
	}
}

// replace ends a process with a signal, and starts a release in its place.
func (c *cluster) replace(id string, s os.Signal, release drill.Release) {
	c.t.Helper()
	c.stop(id, s)
	c.start(id, release)
	c.settle(fmt.Sprintf("%s is %v, starts as %s", id, s, release))
	c.readShelves()
}

// awaitWayBack waits until the old release has ended a call and a saga that the next has begun.
func (c *cluster) awaitWayBack() {
	c.await("the way back", func() error {
		states, err := c.process("n0").states()
		if err != nil {
			return err
		}
		var sagas drill.Crossings
		for _, trip := range states.Trips {
			sagas.Add(trip.BookedBy, trip.PaidBy)
		}
		if states.NextToOld == 0 || sagas.NextToOld == 0 {
			return fmt.Errorf("old has ended %d calls and %d sagas of next", states.NextToOld, sagas.NextToOld)
		}
		return nil
	})
	c.awaitLevel8Back()
	c.awaitLevel9Back()
	c.awaitBackupForNext()
}

// wake lets an old member go on after the finalization. It must answer no question, and end.
func (c *cluster) wake(p *process) {
	must(c.t, p.Resume())
	if n, err := p.take("woken", "woken"); err == nil {
		c.t.Fatalf("the old %s answers %d after the finalization", p.id, n)
	}
	c.wantRefused(p)
	c.settle("the old n0 has woken")
}
