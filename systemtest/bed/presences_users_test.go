//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// This file has what the users of a [hotel] do, in the midst of its scenes.

// mortalLounge is the only one that is deleted.
const mortalLounge = "mortal"

// floodedLounge is the one whose commits are timed, so no user's command may hold it.
const floodedLounge = "flooded"

// bustle lets some users act, each within some time from now.
func (h *hotel) bustle(within time.Duration) {
	acts := []func(){
		h.openAnyTab, h.openAnyTab, h.openAnyTab,
		h.withAnyTab((*browserTab).leave),
		h.withAnyTab((*browserTab).vanish),
		h.withAnyTab(h.breakConnection), h.withAnyTab(h.breakConnection),
		h.withAnyTab(h.movePointer), h.withAnyTab(h.movePointer),
		h.withAnyTab(func(b *browserTab) { b.show(nil) }),
		h.withAnyTab(h.kick), h.withAnyTab(h.eject), h.withAnyTab(h.hold),
		h.deleteMortal,
	}
	for range 2 + h.plan.draw(4) {
		act := oneOf(h.plan, acts...)
		h.users.Go(func() {
			h.pause(h.over, within)
			act()
		})
	}
}

func (h *hotel) openAnyTab() {
	// One id begins with another, as that of a tenant's namesake does.
	lounge := oneOf(h.chance, "a", "a", "a", "a/a", mortalLounge)
	visit := patron{Edits: h.draw(4) == 0, HasBug: h.hasBugs && h.draw(2) == 0}
	visit.HasBug = visit.HasBug && lounge != mortalLounge // its deletion runs Leave, and would wait for the fix
	b := h.openTab(lounge, visit, h.draw(4) == 0, h.draw(len(h.members)))
	if h.draw(4) > 0 {
		b.move("")
	}
}

func (h *hotel) withAnyTab(act func(*browserTab)) func() {
	return func() {
		open := slices.DeleteFunc(h.openTabs(), func(b *browserTab) bool { return b.lounge == floodedLounge })
		if len(open) > 0 {
			act(oneOf(h.chance, open...))
		}
	}
}

func (h *hotel) openTabs() []*browserTab {
	h.record.Lock()
	defer h.record.Unlock()
	return slices.DeleteFunc(slices.Clone(h.tabs), func(b *browserTab) bool { return !b.isOpen() })
}

// breakConnection lets a tab connect again at once.
func (*hotel) breakConnection(b *browserTab) {
	if b.id() != "" {
		b.goOffline(0)
	}
}

func (h *hotel) movePointer(b *browserTab) {
	for range 1 + h.draw(5) {
		b.move("")
		h.pause(h.over, 50*time.Millisecond)
	}
}

func (h *hotel) kick(b *browserTab) {
	c := kickPatron{Presence: b.id(), Refuses: h.draw(4) == 0}
	if !c.Refuses {
		c.Sleeps = oneOf(h.chance, 0, 2*time.Second)
		h.condemn(c.Presence)
	}
	tellLounge(h, "kicks", b.lounge, c)
}

func (h *hotel) eject(b *browserTab) {
	c := ejectPatron{Lounge: b.lounge, Presence: b.id(), Refuses: h.draw(3) == 0}
	if !c.Refuses {
		h.condemn(c.Presence)
	}
	tellLounge(h, "kicks in transactions", "office", c)
}

// hold makes joins and the method Leave wait, sometimes for longer than a grace.
func (h *hotel) hold(b *browserTab) {
	tellLounge(h, "holders", b.lounge, holdLounge{oneOf(h.chance, time.Second, 5*time.Second, 20*time.Second)})
}

func (h *hotel) deleteMortal() {
	h.record.Lock()
	h.deleting++
	h.record.Unlock()

	tellLounge(h, "deletions", mortalLounge, deleteLounge{})

	h.record.Lock()
	defer h.record.Unlock()
	h.deleting--
	h.deletedAt = time.Now()
}

// tellLounge repeats a command on any member, until the entity has taken or refused it.
func tellLounge[C entity.Command[Lounge]](h *hotel, what, lounge string, c C) {
	h.count(what, 1)
	h.tracef("TELL %s %T%+v", lounge, c, c)
	once := sheaf.Once{ID: fmt.Sprint(h.commands.Add(1)), Keep: time.Hour}
	for ; h.over.Err() == nil; h.pause(h.over, time.Second) {
		all := h.opened()
		if len(all) == 0 {
			continue
		}
		p := oneOf(h.chance, all...)
		ctx, cancel := context.WithTimeout(p.ctx, 30*time.Second)
		err := entity.TellOnce(ctx, receptionOf(p).lounges, once, lounge, c)
		cancel()
		h.tracef("REPLY to %T%+v: %v", c, c, err)
		if err == nil || errors.Is(err, errRefused) {
			return
		}
	}
}

// condemn precedes a command or an order that ends a presence.
func (h *hotel) condemn(id string) {
	h.record.Lock()
	defer h.record.Unlock()
	h.condemned[id] = true
}

// mayHaveEnded reports whether anybody but its user has asked for the end of a tab's presence.
func (h *hotel) mayHaveEnded(b *browserTab, id string) bool {
	h.record.Lock()
	defer h.record.Unlock()
	mayBeDeleted := h.deleting > 0 || !h.deletedAt.Before(b.openedAt)
	return id != "" && h.condemned[id] || b.lounge == mortalLounge && mayBeDeleted
}
