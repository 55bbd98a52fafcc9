package drill_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// ending says how the old release stops.
type ending string

const (
	killed ending = "killed"
	closed ending = "closed"
)

func TestNextReleaseFinishesTheWorkOfTheLast(t *testing.T) {
	if !*runDrill {
		t.Skip("needs the flag -drill")
	}
	programs := buildPrograms(t)
	for _, s := range []shape{elastic, static, single} {
		for _, e := range []ending{killed, closed} {
			t.Run(fmt.Sprint(s, "-", e), func(t *testing.T) { newCluster(t, s, programs).upgrade(e) })
		}
	}
	t.Run("rise", func(t *testing.T) { newCluster(t, single, programs).killAtEachPointOfTheRise() })
}

// upgrade follows the steps of the manual, with the mistakes that an operator may make.
func (c *cluster) upgrade(e ending) {
	c.runOld()
	c.keepNextOut()
	frozen := c.stopOld(e)
	old := c.remains()

	if e == killed {
		c.killInRise(1+rand.IntN(earlyPoints), c.membersBesides(frozen))
	}
	c.startNext(frozen)
	fork := c.forkSavepoint(old)
	c.awaitLastingCalls(drill.Next)
	c.keepOldOut()

	c.compare(c.nextEnd())
	c.wantSavepointToYield()
	c.wantOldToChangeNothing()
	fork.finishAsOld(old)
}

// runOld starts the old release and the load, and prepares the upgrade: the view and the command come first.
func (c *cluster) runOld() {
	for _, id := range c.members {
		c.start(id, drill.Old)
	}
	c.load.start()
	c.settle("the old release runs")
	if c.shape != single {
		c.start(drill.Client, drill.Old)
		c.start(drill.View, drill.Next)
	}
	c.backUpWithNextCommand()
	c.beginWork()
	c.settle("it has work of every kind")
}

// stopOld ends the members and the client under load. If an elastic cluster is killed, one member is only
// frozen, like one that the operator cannot reach. That is returned.
func (c *cluster) stopOld(e ending) (frozen *process) {
	defer c.load.halt()
	signal := os.Kill
	if e == closed {
		signal = syscall.SIGTERM
	}
	if c.shape != single {
		c.stop(signal, drill.Client)
	}

	switch {
	case e == killed && c.shape == single:
		c.killWithNotes()
	case e == killed && c.shape == elastic:
		frozen = c.withdraw("n0")
		must(c.t, frozen.Suspend())
		c.stop(signal, c.members[1:]...)
	default:
		c.stop(signal, c.members...)
	}
	return frozen
}

// killWithNotes kills the lone process at a time when its journal has answers that no epoch has.
func (c *cluster) killWithNotes() {
	release := c.process("n0").release
	c.await("a crash with unsealed answers", func() error {
		c.load.askNew(c.t.Context()) // the load may have ended
		c.stop(os.Kill, "n0")
		if c.inspect(release).Journal.Notes > 0 {
			return nil
		}
		c.start("n0", release)
		return fmt.Errorf("the journal of the %s release had no notes", release)
	})
}

// membersBesides returns all for nil.
func (c *cluster) membersBesides(frozen *process) []string {
	return slices.DeleteFunc(slices.Clone(c.members), func(id string) bool { return frozen != nil && id == frozen.id })
}

// startNext starts the members, the client and the load. A frozen old member wakes once the store has risen.
func (c *cluster) startNext(frozen *process) {
	c.format = drill.NextFormat
	for _, id := range c.membersBesides(frozen) {
		c.start(id, drill.Next)
	}
	c.load.start()
	if frozen != nil {
		c.settle("the next release runs beside a frozen member")
		c.wake(frozen)
		c.start(frozen.id, drill.Next)
	}
	c.settle("the next release runs")
	if c.shape != single {
		c.start(drill.Client, drill.Next)
	}
}
