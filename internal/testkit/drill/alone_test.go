package drill_test

import (
	"encoding/json"
	"fmt"
	"os"
	"syscall"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// holdAlone lets the next release begin a store at the old level, and hands that to the old release
// in several ways. Then the setting goes, and the level rises at the next start.
func (c *cluster) holdAlone() {
	c.start("n0", drill.Next)
	c.load = startLoad(c)
	c.settle("a new store")
	c.replace("n0", syscall.SIGTERM, drill.Old)

	c.killWithNotes()
	c.start("n0", drill.Next)
	c.settle("next reads the journal of old")
	c.handOverOrders()
	c.replace("n0", syscall.SIGTERM, drill.Next)
	c.awaitSagaOfNext()
	c.awaitLastingPollOfNext()
	c.handOverBackup()
	c.awaitWayBack()

	c.killWithNotes()
	c.holds = false
	c.level = drill.NextLevel
	c.start("n0", drill.Next)
	c.settle("without the setting")
	c.runFinalized()
}

// killWithNotes kills the lone process at a time when its journal has answers that no epoch has.
func (c *cluster) killWithNotes() {
	release := c.process("n0").release
	c.await("a crash with unsealed answers", func() error {
		c.load.ask("0", fmt.Sprint("before-kill-", c.launched)) // the load may have ended
		c.stop("n0", os.Kill)
		if c.inspect(release).Journal.Notes > 0 {
			return nil
		}
		c.start("n0", release)
		return fmt.Errorf("the journal of the %s release had no notes", release)
	})
}

// handOverOrders steers a crashed store with the next command. The old release must obey.
func (c *cluster) handOverOrders() {
	key := "Account/" + drill.AccountOf(drill.FarTimerEvent)
	timers := func(release drill.Release) []byte {
		return c.sheaf(release, "pending", "--list", "--json", "--key", key)
	}
	var timer struct{ ID, Sort string }
	c.await("the timer of "+key, func() error {
		if found := timers(drill.Next); json.Unmarshal(found, &timer) != nil || timer.Sort != "timer" {
			return fmt.Errorf("it has %q pending", found)
		}
		return nil
	})

	c.killWithNotes()
	c.sheaf(drill.Next, "pause-calls")
	c.sheaf(drill.Next, "drop-pending", "--key", key, "--id", timer.ID, "--wait", "0s")
	c.sheaf(drill.Next, "gc")
	c.start("n0", drill.Old)
	c.settle("old reads the journal of next")
	c.await("the order", func() error {
		found, left := c.inspect(drill.Old), timers(drill.Old)
		if len(found.Pauses) != 1 || len(found.Orders) > 0 || len(left) > 0 {
			return fmt.Errorf("got %+v and the timers %q, want only a pause", found, left)
		}
		return nil
	})
	c.sheaf(drill.Next, "resume-calls")
}

// handOverBackup lets the old release continue in a store that the next command has restored.
func (c *cluster) handOverBackup() {
	backups := c.t.TempDir()
	c.stop("n0", syscall.SIGTERM)
	c.sheaf(drill.Next, "backup", "--to", backups)
	c.stores[entities] = c.t.TempDir()
	c.sheaf(drill.Next, "restore", "--from", backups)
	c.sheaf(drill.Old, "verify")
	c.start("n0", drill.Old)
	c.settle("old opens what next has restored")
}
