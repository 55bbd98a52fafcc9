package vnode

// This file ends the receipts of a vnode; see receipt/clock.go. applyOnce in apply.go makes and reads them.

// followKeyClock gives the receipts the clock of a view, unless the activation has begun with a newer one.
func (a *actorCore) followKeyClock(v *View) {
	if v.Seq < a.rules.view.Seq {
		return
	}
	book := &a.facts.receipts
	before := book.Bytes()
	book.Follow(v.KeyClock)
	if book.Bytes() != before {
		a.watch.KeepsReplies(book.Bytes())
	}
}

// sweepReceipts runs every few minutes, since an idle vnode has no other occasion to sweep.
func (a *actorCore) sweepReceipts() {
	if a.rules == nil || a.facts.receipts.Len() == 0 {
		return
	}

	// A vnode that rests has not heard of the seals of the others, and these may be all that it needs.
	a.stir()
	if a.rules == nil {
		return
	}
	a.facts.receipts.Sweep()
	a.watch.KeepsReplies(a.facts.receipts.Bytes())

	// Each such epoch ends receipts, so an idle store soon writes nothing any more.
	if a.facts.receipts.WantsSeal() {
		a.setChanged(true)
	}
}
