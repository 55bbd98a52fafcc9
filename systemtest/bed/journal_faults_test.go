//go:build slow

package bed_test

import (
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/record/damage"
)

// journalFault draws a fault of the process of an app with a journal.
func (c *cluster) journalFault(p *process) (name string, do func()) {
	switch c.plan.draw(6) {
	case 0, 1:
		return "second writer", func() { c.secondWriter(p) }
	case 2:
		return "vanishing files", func() { c.moveJournalAway(p) }
	case 3:
		return "no room for a journal", func() { c.fillJournal(p) }
	}
	return "journal", func() { c.spoilJournal(p) }
}

// spoilJournal lets the next sync fail, or all be slow for a while.
func (c *cluster) spoilJournal(p *process) {
	if c.plan.draw(2) == 0 {
		p.journal.FailSync()
		return
	}
	usual := c.local.slow.Swap(int64(2 * time.Second))
	c.endLater(func() { c.local.slow.Store(min(usual, int64(30*time.Millisecond))) })
}

// fillJournal leaves no room for new files for a while, and mostly lets a start meet that.
func (c *cluster) fillJournal(p *process) {
	c.local.SetFull(true)
	c.endLater(func() { c.local.SetFull(false) })
	oneOf(c.plan, p.crash, p.terminate, p.journal.FailSync)()
}

// secondWriter runs the program a second time, on a mount on which both get the lock. The two take
// the store from each other, since the first is started again whenever it has ended. In the end the
// second crashes, or the power fails for both.
func (c *cluster) secondWriter(first *process) {
	p := c.newGuest(first.id)
	p.producer = "p-" + p.name
	p.cfg.State.Path += "-second" // only for the lock

	// A first writer that is slow to seal has only its journal to learn of the second.
	if c.plan.draw(2) == 0 {
		c.disturb(first, backendtest.Rule{Op: backendtest.Create, Hold: true})
	}
	first.hadRival.Store(true)
	c.visitors.Go(p.run)
	c.plan.pause(c.over, 2*time.Second)
	c.processOf(first.id).hadRival.Store(true)
	if c.plan.draw(2) == 0 {
		c.processOf(first.id).crash()
	}
	p.crash()
	<-p.done
}

// moveJournalAway takes files from under a process, which may crash before it has made new ones. The
// next start then names the missing file, and the operator puts it back.
func (c *cluster) moveJournalAway(p *process) {
	c.local.moved.Store(true)
	putBack := c.local.MoveAway(oneOf(c.plan, nil, nil, []string{"0"}, []string{"1"})...)
	if c.plan.pause(c.over, 8*time.Second); c.plan.draw(2) == 0 {
		p.crash()
		c.plan.pause(c.over, time.Second)
	}
	putBack()

	// A start that has missed a file may not have said so yet.
	<-time.After(100 * time.Millisecond)
	c.local.moved.Store(false)
}

// explainsLoss reports whether an error names only files of the journal that are moved away.
func (d *localDisk) explainsLoss(err error) bool {
	keys := damage.Objects(err)
	isOther := func(key string) bool { return !strings.HasPrefix(key, "journal/") }
	return d != nil && d.moved.Load() && len(keys) > 0 && !slices.ContainsFunc(keys, isOther)
}
