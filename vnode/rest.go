package vnode

// A vnode rests while its sealed slice is its state. An epoch then keeps that slice. Without sources, which send barriers to all, the
// instance does not even tell a resting vnode of attempts and records that change nothing for it.

// board is an instance that lets its vnodes rest.
type board interface {
	// MayRest reports whether sealed slices may stay. They may not if the store has lost some, or an older version of the app wrote them.
	MayRest() bool
	// Rests says that v has the state of its sealed slice, and no wake-up before a time.
	Rests(v ID, tip SliceID, until Millis, s Sizes)
	// Rises takes that back, and returns the newest view.
	Rises(v ID) *View
	// Awaited counts applied events whose senders wait for a seal. Small epochs are so quick that they may have to wait for more.
	Awaited(n int)
}

// unchanged reports whether nothing has happened that an epoch must hold, if the instance lets vnodes rest.
func (a *Actor[K, E, S]) unchanged() bool { return a.board != nil && !a.changed && !a.behind }

// rest tells the board if the vnode rests, at the end of a turn.
func (a *Actor[K, E, S]) rest() {
	if a.watch.Dismissed() || a.resting || a.rules == nil || !a.unchanged() || !a.rules.settled() || len(a.rules.view.Sources) > 0 {
		return
	}
	a.resting = true
	a.board.Rests(a.id, a.rules.base, a.slice.soonest, a.slice.Sizes())
}

// rise ends the rest, and returns the newest view; nil if the vnode did not rest.
func (a *Actor[K, E, S]) rise() *View {
	if !a.resting {
		return nil
	}
	a.resting = false
	return a.board.Rises(a.id)
}

// stir ends the rest for a message. The vnode may have missed records that only moved the time.
func (a *Actor[K, E, S]) stir() {
	if w := a.rise(); w != nil && w.Clock < a.slice.soonest && !w.Over { // a view that makes wake-ups due comes as a message
		a.learn(w)
	}
}
