package vnode

// A vnode rests while its sealed slice is its state. An epoch then keeps that slice. The instance
// does not even tell a resting vnode of attempts and records that change nothing for it, except with
// event time, where each barrier may make wake-ups due.

// board is the part of a [host] that lets its vnodes rest.
type board interface {
	// MayRest reports whether sealed slices may stay. They may not if the store has lost some, or an older version of the app wrote them.
	MayRest() bool
	// Erases reports whether v must capture although it is empty, after it has asked for its reach.
	Erases(v ID) bool
	// Rests says that v has the state of its sealed slice, and no wake-up before a time.
	Rests(v ID, tip SliceID, until Millis, s Sizes)
	// Rises takes that back, and returns the newest view.
	Rises(v ID) *View
	// Awaited counts applied events whose senders wait for a seal. Small epochs are so quick that they may have to wait for more.
	Awaited(n int)
}

// rest is the entry of one vnode on the board.
type rest struct {
	board board // nil if the vnode never rests
	vnode ID
	lasts bool
}

func (r *rest) allowed() bool { return r.board != nil && r.board.MayRest() }

// mayKeep reports whether the open attempt may keep the sealed slice of this vnode.
func (r *rest) mayKeep() bool { return r.allowed() && !r.erases() }

// erases reports whether the vnode writes all again in the open attempt, to erase deleted data.
func (r *rest) erases() bool { return r.board != nil && r.board.Erases(r.vnode) }

// end ends the rest, and returns the newest view; nil if the vnode did not rest.
func (r *rest) end() *View {
	if !r.lasts {
		return nil
	}
	r.lasts = false
	return r.board.Rises(r.vnode)
}

// takesPart reports whether each record needs the tally of this vnode, although nothing has changed in it.
func (a *actorCore) takesPart() bool {
	return a.holdsForQueues() || a.facts != nil && a.facts.kept.Keys() > 0
}

// settle begins a rest at the end of a turn, if nothing has happened that an epoch must hold.
func (a *actorCore) settle() {
	if a.watch.Dismissed() || a.rest.board == nil || a.rest.lasts || a.changed || a.behind || a.fetch != nil {
		return
	}
	if a.takesPart() {
		return
	}
	if r := a.rules; r != nil && r.settled() && (len(r.view.Sources) == 0 || !a.app.timed) {
		a.rest.lasts = true
		a.rest.board.Rests(a.id, r.base, a.soonest(), a.slice.Sizes())
	}
}

// stir ends the rest for a message. The vnode may have missed records that only moved the time.
func (a *actorCore) stir() {
	// A view that makes wake-ups due comes as a message.
	if w := a.rest.end(); w != nil && !w.Concerns(a.soonest()) && !w.Over {
		a.learn(w)
	}
}
