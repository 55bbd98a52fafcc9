package drill_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// savepoint is the pin that the rise leaves.
func savepoint() string { return fmt.Sprint("before-format-", drill.NextFormat) }

// earlyPoints is the number of points around the first writes of a member, of which the drill draws one.
const earlyPoints = 8

// remains is what the old release has left at its stop.
type remains struct {
	epoch  uint64 // its last
	states []byte // of that, as its sheaf export prints them
	events int64  // an end for the log, a little after all that it has read
}

func (c *cluster) remains() remains {
	epoch := c.inspect(drill.Old).Epoch
	states := c.sheaf(drill.Old, "export", "--epoch", fmt.Sprint(epoch)) // without the answers of a journal
	return remains{epoch: epoch, states: states, events: c.nextEnd()}
}

// killInRise starts some members of the next release, until one kills itself at a point of its writes.
// Then it kills the others.
func (c *cluster) killInRise(point int, ids []string) {
	var all []*process
	for _, id := range ids {
		all = append(all, c.launch(id, drill.Next, fmt.Sprint("-kill-at=", point)))
	}
	c.await("a kill in the rise", func() error {
		if !slices.ContainsFunc(all, (*process).HasEnded) {
			return errors.New("all members still run")
		}
		return nil
	})
	first := all[slices.IndexFunc(all, (*process).HasEnded)]
	for _, p := range all {
		p.Kill()
		c.awaitEnd(p)
	}

	passed := first.points
	if len(passed) != point || first.reason() != "" {
		c.t.Fatalf("%v has ended after the points %q, want %d of them: %v", first, passed, point, first.Err())
	}
	found := c.inspect(drill.Next)
	c.t.Logf("%3.0f s  %v is killed at point %d, and leaves format %d and epoch %d: %q",
		time.Since(c.began).Seconds(), first, point, found.Format, found.Epoch, passed[max(0, point-2):])
}

// killAtEachPointOfTheRise crashes a lone process of the old release with answers that only its journal has.
// For each point up to the first new epoch, the next release is killed on a copy, and must then finish that.
func (c *cluster) killAtEachPointOfTheRise() {
	c.runOld()
	c.stopOld(killed)
	old := c.remains()

	for point, isPast := 1, false; !isPast && !c.t.Failed(); point++ {
		isPast = true // unless the subtest gets as far as its kill
		c.t.Run(fmt.Sprint(point), func(t *testing.T) {
			trial := c.copyOfSingle(t)
			trial.endLog(old.events)
			trial.killInRise(point, trial.members)
			isPast = trial.inspect(drill.Next).Epoch > old.epoch

			trial.startNext(nil)
			trial.forkSavepoint(old)
			trial.compare(old.events)
		})
	}
}

// copyOfSingle returns a drill that goes on from a stopped lone process, with copies of all its files.
func (c *cluster) copyOfSingle(t *testing.T) *cluster {
	copied := newCluster(t, single, c.programs)
	copied.began = c.began
	copied.load.copyFrom(c.load)
	must(t, os.CopyFS(copied.folder, os.DirFS(c.folder)))
	for a, store := range c.stores {
		must(t, os.CopyFS(copied.stores[a], os.DirFS(store)))
	}
	return copied
}

// forkSavepoint takes the way back for both stores. The old command must find its last states in the fork.
func (c *cluster) forkSavepoint(old remains) *cluster {
	fork := newCluster(c.t, single, c.programs)
	fork.began = c.began
	fork.hasTotals = c.hasTotals
	for a, store := range c.stores {
		_, err := c.trySheaf(drill.Next, "fork", "--state", store, "--pin", savepoint(), "--to", fork.stores[a])
		must(c.t, err)
	}
	fork.sheaf(drill.Old, "verify")
	got := slices.SortedFunc(bytes.Lines(fork.sheaf(drill.Old, "export")), bytes.Compare)
	want := slices.SortedFunc(bytes.Lines(old.states), bytes.Compare)
	if len(want) == 0 || !slices.EqualFunc(got, want, bytes.Equal) {
		c.t.Fatalf("the %d states and rows of the fork are not the last %d of the old release", len(got), len(want))
	}
	return fork
}

// finishAsOld lets the old release finish the work in a fork. That lacks the waiting messages and the answers
// of the journal, so only the states count.
func (c *cluster) finishAsOld(old remains) {
	c.sheaf(drill.Old, "resume-calls")
	c.endLog(old.events)
	c.start("n0", drill.Old)
	c.finishWork(old.events)
	c.killAll()
	c.t.Logf("exact: the old release has finished %d events in a fork of the savepoint", old.events)
}
