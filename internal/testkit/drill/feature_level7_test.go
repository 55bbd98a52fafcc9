package drill_test

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// The features of level 7 take part only if the old release has them.
func (c *cluster) hasLevel7() bool { return c.oldLevel >= 7 }

// eraseAtLevel7 begins a round of erasing with the next command. The pin of useNextCommand holds it
// back, so each release takes the round over from the other.
func (c *cluster) eraseAtLevel7() {
	if !c.hasLevel7() {
		return
	}
	c.erases = true
	_, err := c.trySheaf(drill.Next, "erase", "--wait", "0s", "--state", c.stores[entities])
	c.await("a round of erasing", func() error {
		if found := c.inspect(drill.Old); found.Erasing == "" {
			return fmt.Errorf("none runs after the command, which said: %w", err)
		}
		return nil
	})
}

// compareLevel7 checks the schedule, its history, the child sagas and the round of erasing.
func (c *cluster) compareLevel7(events int64) {
	if !c.hasLevel7() {
		return
	}
	var got drill.States
	c.await("the tours", func() (err error) {
		if got, err = c.process("n0").states(); err != nil {
			return err
		}
		for i := int64(drill.SagaEvery); i <= events; i += drill.SagaEvery {
			if status := got.Tours[drill.TripOf(i)]; status != "done" {
				return fmt.Errorf("tour %d is %q, want done", i, status)
			}
		}
		return nil
	})

	clock := got.Clock
	planned := int64(clock.Last.Sub(clock.First)/drill.ClockEvery) + 1
	if clock.Counted != planned || clock.Lines != drill.HistoryLines {
		c.t.Errorf("got the clock %+v, want %d planned times and a full history", clock, planned)
	}
	c.wantCrossings("planned times", planned, clock.Crossings)

	if c.erases {
		c.finishErasing()
	}
}

func (c *cluster) finishErasing() {
	c.sheaf(drill.Next, "unpin", "--name", "held")
	c.await("the end of the round of erasing", func() error {
		if found := c.inspect(drill.Next); found.Erasing != "" || found.Erased == "" {
			return fmt.Errorf("got %+v", found)
		}
		return nil
	})
}
