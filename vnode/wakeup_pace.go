package vnode

import "github.com/sheaf-go/sheaf/internal/record/layout"

// Wake-ups that are due at once, as after an outage, are an input like a source with a backlog. If
// all ran in one epoch, what they send would meet the bound that ends loops. So a vnode leaves them
// for the next epoch once the keys of its instance have sent a share of that bound (I8).

// Shares of the bound on sent events.
const (
	// wakeShare is where wake-ups wait. Sources and producers wait at twice as much, so they keep room.
	wakeShare = 128
	// swampedShare is where a delayed command from another entity waits for a wake-up of its receiver.
	swampedShare = 8
)

// timersOrigin is the origin of a rejected command that an entity had delayed.
const timersOrigin = layout.Sent

// admitWakeup reports what the vnode has sent, and decides whether another wake-up may run in this
// epoch. After a refusal none does. The first always may, so that no vnode starves.
func (a *actorCore) admitWakeup() bool {
	if a.bound.gauge == nil || !a.woke {
		return true
	}
	a.bound.report(a.outbox.sends.weight, a.turn.view)
	a.paced = a.paced || a.bound.exceeds(wakeShare, a.turn.view)
	return !a.paced
}

// shortChain replaces maxChained for the rest of an epoch in which one entity has reached that. The keys
// wake up in the same order each time, so without a share the later ones would wait for its whole chain.
const shortChain = 64

// admitChained is admitWakeup for an entity that has just had some wake-ups in a row.
func (a *actorCore) admitChained(had int) bool {
	if had >= maxChained || a.chained && had >= shortChain {
		a.chained = true
		return false
	}
	return a.admitWakeup()
}

// refusedWakeup reports whether some wake-up was left for the next epoch.
func (a *actorCore) refusedWakeup() bool { return a.paced || a.chained }

func always() bool { return true }

// deferPaced leaves the wake-ups that are due in a view to the next epoch, if one was refused in this
// one. It reports whether it has left any.
func (a *actorCore) deferPaced(v *View) bool {
	due := a.wakesUntil(v)
	if a.app.entities != nil {
		due = max(due, commandsDue(v))
	}
	a.behind = a.refusedWakeup() && a.wakeIsDue(due)
	return a.behind
}

// prompt reports whether the effects of wake-ups are sealed at once.
func (a *actorCore) prompt() bool { return a.app.entities != nil && a.app.entities.Prompt }
