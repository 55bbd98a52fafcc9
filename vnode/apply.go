package vnode

// apply applies the events of b that lie above a position.
func (a *Actor[K, E, S]) apply(b *Batch[E], above uint64) {
	first := 0
	if len(b.Items) > 0 && b.Position(0) <= above {
		first = b.Behind(above)
	}
	none := first == len(b.Items)
	if !none || b.Generation != 0 { // a producer waits for the seal of its positions even if no event could be decoded
		a.note(true)
	}
	if none {
		return
	}
	a.doing, a.turn.origin, a.clock.read, a.clock.accepted = "update", b.Origin, 0, 0
	next := a.slice.soonest
	a.applying, a.index = *b, first
	a.watch.Enter(caller[K, E, S]{a})
	a.applyFrom(&a.applying, first)
	a.watch.Leave()
	a.applying.Items = nil
	if a.clock.accepted != 0 && b.IsSource() {
		a.accepted[b.Origin] = a.accepted[b.Origin].Later(a.clock.accepted)
	}
	if a.slice.soonest != next {
		a.inst.WakesAt(a.id, a.slice.soonest)
	}
	a.tellRejected()
	a.reportOutbox()
	a.inst.Took(a.id, len(b.Items)-first)
}

// applyFrom applies the events of b from an index on.
func (a *Actor[K, E, S]) applyFrom(b *Batch[E], first int) {
	var places [WarmLen]Place[K, S]
	for i := first; i < len(b.Items) && !a.watch.Dismissed(); i += WarmLen {
		a.queries.amid(a)
		items := b.Items[i:min(i+WarmLen, len(b.Items))]
		for j := range items {
			places[j%WarmLen] = a.slice.PlaceOf(items[j].Slot.Hash())
		}
		a.slice.Warm(places[:len(items)])
		if a.app.KeysOf != nil {
			a.applyToKeys(b, i, items, places[:len(items)])
			continue
		}
		a.applyAt(b, i, items, places[:len(items)])
	}
}

// applyAt applies items, which begin at an index of b. Their keys are probably at places.
func (a *Actor[K, E, S]) applyAt(b *Batch[E], index int, items []Item[E], places []Place[K, S]) {
	keyOf, timeOf, update, base := a.app.KeyOf, a.app.TimeOf, a.app.Update, b.Base
	if a.poison.careful() {
		update = a.carefulUpdate
	}
	suspect := len(a.poison.panics) > 0
	places = places[:len(items)]
	for i := range items {
		a.index = index + i
		if suspect && a.rejectSpent(b, a.index) {
			continue
		}
		item := &items[i]
		hash, key := item.Slot.Hash(), keyOf(item.Event)
		if timeOf != nil {
			a.clock.setEvent(timeOf(item.Event), a.rules.view.Clock)
			a.clock.accept()
		}
		state, existed := a.slice.UpsertAt(places[i], hash, key)
		a.turn.position, a.turn.existed, a.turn.did = base+item.Slot.offset(), existed, 0
		err := update(&a.turn, state, item.Event)
		if err != nil || a.turn.did != 0 {
			a.conclude(b, a.index, hash, key, err)
		}
	}
}

// conclude ends the turn of event i of b, if it was rejected or asked for more than a change of the state.
func (a *Actor[K, E, S]) conclude(b *Batch[E], i int, hash uint64, key K, err error) {
	a.endTurn(hash, key, err)
	if err == nil {
		return
	}
	if !a.turn.existed {
		a.slice.Forget(hash, key)
	}
	a.clock.reject()
	a.reject(b, i, err)
}

// endTurn does what the app asked for in a turn, besides changing the state. After an error it does nothing.
func (a *Actor[K, E, S]) endTurn(hash uint64, k K, err error) {
	did := a.turn.did
	if did&emits != 0 {
		a.outbox.EndTurn(err == nil)
	}
	switch {
	case err != nil:
	case did&deletes != 0:
		a.slice.Delete(hash, k)
	case did&setsWake != 0:
		a.slice.SetWake(hash, k, a.turn.wake)
	}
}
