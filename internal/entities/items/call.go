package items

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// NewCall returns a call with an id, which is made now.
func NewCall(id, name string, body []byte, now int64) Item {
	return Item{pending.Stored{At: withoutTime, Name: name, Body: body, Call: id, Since: now}}
}

// IndexOfCall returns the index of an open call, or [None]. It does not find a call whose outcome
// waits, so a second outcome cannot replace the first.
func IndexOfCall(all []Item, id string) int {
	return Find(all, func(x *Item) bool { return x.stored.Call == id && x.IsOpenCall() })
}

// EditProgress changes what a call knows of its tries.
func (x *Item) EditProgress(edit func(*pending.Progress)) {
	x.EditHead(func(h *pending.Head) {
		progress := pending.ParseProgress(h.Progress)
		edit(&progress)
		h.Progress = progress.Encode()
	})
}

// TakeCall removes the call at an index, and returns it as an outcome that is to wait, with a new head.
func (l *List) TakeCall(i int, withOutcome *pending.Head) Item {
	x := l.Take(i)
	x.SetHead(withOutcome)
	x.closeCall(l.key)
	return x
}

// closeCall gives a call a line of its own, so that no outcome waits for another.
func (x *Item) closeCall(key string) {
	x.stored.From = "call " + x.stored.Call
	x.stored.To = key // with a receiver it no longer counts as a call that is to be made
}

// DeferOutcome lets the outcome of the call at an index wait until the entity is free, in the order of
// arrival.
func (l *List) DeferOutcome(i int, withOutcome *pending.Head, m Moment) {
	x := l.TakeCall(i, withOutcome)
	l.add(x, l.arrival(m))
}
