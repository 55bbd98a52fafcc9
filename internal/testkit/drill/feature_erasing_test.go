package drill_test

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// beginErasing begins a round that the operator's pin holds back, so the next release takes it over.
func (c *cluster) beginErasing() {
	_, err := c.trySheaf(drill.Old, "erase", "--wait", "0s", "--state", c.stores[entities])
	c.await("a round of erasing", func() error {
		if found := c.inspect(drill.Old); found.Erasing == "" {
			return fmt.Errorf("none runs after the command, which said: %w", err)
		}
		return nil
	})
}

func (c *cluster) finishErasing(drill.States, int64) {
	c.sheaf(drill.Next, "unpin", "--name", heldPin)
	c.await("the end of the round of erasing", func() error {
		if found := c.inspect(drill.Next); found.Erasing != "" || found.Erased == "" {
			return fmt.Errorf("got %+v", found)
		}
		return nil
	})
}

// wantSavepointToYield erases once more, which the savepoint of the upgrade must not hold back.
func (c *cluster) wantSavepointToYield() {
	c.sheaf(drill.Next, "erase", "--wait", patience.String())
	if found := c.inspect(drill.Next); len(found.Pins) > 0 {
		c.t.Errorf("after a round of erasing: got the pins %v, want none", found.Pins)
	}
}
