package vnode

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/queues"
)

// This file holds back inputs and the app's time for the queues of entities, as package queues decides.
//
// With FollowSources, a timer fires only after the events that were in the logs by its time. An event
// that is queued in a held entity has been read, but has not had its turn. So it holds the app's time,
// as an event in flight does: through the tally of each capture.

// SourceTime implements [extension.Turn].
func (c commandTurn) SourceTime() int64 {
	t := &c.a.turn
	return int64(max(t.view.Newest[t.origin], commandsDue(t.view)))
}

// Queue implements [extension.Turn].
func (c commandTurn) Queue(key string, facts queues.Facts) (wakeAt int64) {
	a := c.a
	now := queues.Time{Machine: a.turn.Now().UnixMilli(), App: int64(commandsDue(a.turn.view))}
	wakeAt = a.waits.queues.Observe(key, a.turn.origin, &facts, now)
	a.reportQueues()
	return wakeAt
}

// SendAheadOfTimers implements [extension.Turn].
func (c commandTurn) SendAheadOfTimers(key string) {
	at := Millis(c.a.waits.queues.HeldTimeOf(key))
	if _, ofSource := c.Log(); ofSource {
		at = at.Earlier(Millis(c.SourceTime()))
	}
	sends := &c.a.outbox.sends
	sends.earliest = sends.earliest.Earlier(at)
}

// queueTime returns the present time outside a turn.
func (a *actorCore) queueTime() queues.Time {
	return queues.Time{Machine: time.Now().UnixMilli(), App: int64(commandsDue(a.rules.view))}
}

// beginQueues comes before the first turn of an activation.
func (a *actorCore) beginQueues() {
	if a.app.entities == nil || !a.app.entities.Follows {
		return
	}
	now := a.queueTime()
	a.waits.queues.Began = now.Machine
	a.waits.search = queues.NewSearch(now.App)
}

// searchQueues follows the wake-ups of a restore or a seal, unless more are being read from tables.
func (a *actorCore) searchQueues() {
	if a.waits.search.HeldTime() != 0 && a.fetch == nil {
		a.waits.search.Woken(int64(a.soonest()), a.behind, a.queueTime())
	}
}

// sealQueues follows each seal.
func (a *actorCore) sealQueues() {
	if a.waits.queues.Holds() {
		a.waits.queues.Sealed(a.queueTime())
		a.reportQueues()
	}
}

// holdsForQueues reports whether the vnode must take part in each epoch, and therefore cannot rest.
func (a *actorCore) holdsForQueues() bool {
	return a.waits.queues.Holds() || a.waits.search.HeldTime() != 0
}

// heldTime returns the time that the app may not pass; 0 if there is none.
func (a *actorCore) heldTime() Millis {
	return Millis(a.waits.queues.HeldTime()).Earlier(Millis(a.waits.search.HeldTime()))
}

func (a *actorCore) reportQueues() {
	waiting, isChanged := a.waits.queues.Changed()
	if isChanged && a.host != nil && !a.watch.Dismissed() {
		a.host.SetFullQueues(a.id, waiting)
	}
}
