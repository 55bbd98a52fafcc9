package vnode

import (
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/codec/deep"
)

// warm brings the keys of some events from an index on into the processor's cache, and returns the
// index behind them.
func (a *Actor[K, E, S]) warm(b *Batch[E], first int, places *[warmLen]keyPlace[K, S]) int {
	a.core.queries.Amid(&a.core)
	items := b.Items[first:min(first+warmLen, len(b.Items))]
	if inRuns(items) {
		a.warmRuns(items, places)
		return first + len(items)
	}
	for j := range items {
		places[j%warmLen] = a.slice.placeOf(items[j].Slot.Hash())
	}
	a.slice.Warm(places[:len(items)])
	if a.slice.ops.kind == keyString && len(items) > 1 {
		// One of these strings is the key. They were decoded long ago, among those of all vnodes.
		a.slice.warmed = a.eventWalker().Touch(&items[0].Event, len(items), unsafe.Sizeof(items[0]))
	}
	return first + len(items)
}

// inRuns guesses from a sample whether most events have the key of the one before.
func inRuns[E any](items []Item[E]) bool {
	const pairs, enough = 8, 5
	step, repeats := len(items)/pairs, 0
	if step < 2 {
		return false
	}
	for i := range pairs {
		if items[i*step].Slot.Hash() == items[i*step+1].Slot.Hash() {
			repeats++
		}
	}
	return repeats >= enough
}

// warmRuns warms one place for each run of events with the same key. The processor looks only a few
// places ahead, so repeated ones would make it wait for one key at a time.
func (a *Actor[K, E, S]) warmRuns(items []Item[E], places *[warmLen]keyPlace[K, S]) {
	var runOf [warmLen]uint8
	var hashes [warmLen]uint64 // by run
	last, before := uint8(0), items[0].Slot.Hash()
	for j := range items {
		hash := items[j].Slot.Hash()
		// A branch on the end of a run would be mispredicted.
		differs := hash ^ before
		last += uint8((differs | -differs) >> 63)
		hashes[last] = hash
		runOf[j] = last
		before = hash
	}
	runs := places[:int(last)+1]
	for run := range runs {
		runs[run] = a.slice.placeOf(hashes[run])
	}
	a.slice.Warm(runs)
	for j := len(items) - 1; j > 0; j-- { // backwards, since no event lies before its run
		places[j] = places[runOf[j]]
	}
}

// eventWalker returns nil if events refer to no memory.
func (a *Actor[K, E, S]) eventWalker() *deep.Walker[E] {
	if !a.walked {
		a.events, a.walked = deep.For[E](), true
	}
	return a.events
}
