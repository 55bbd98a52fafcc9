package work

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// Calls are never rows: the coordinator reads them from the live state, and a new one finds them by scanning
// the keys with a wake-up.

// MaxCalls bounds those without an outcome in one entity (I8), since each write of the entity includes all.
const MaxCalls = 50_000

// NewCall returns a call with an id, which is made now.
func NewCall(id, name string, body []byte, now int64) Item {
	return Item{place: Calls, name: name, body: body, call: id, since: now}
}

// IsOpenCall reports whether it is a call without an outcome, which may be a step.
func (x *Item) IsOpenCall() bool { return x.place == Calls || x.isRunning && x.call != "" }

// OpenCall returns the one with an id, or nil. It does not find a call whose outcome waits, so a second
// outcome cannot replace the first.
func (w *Work) OpenCall(id string) *Item {
	return w.Find(func(x *Item) bool { return x.call == id && x.IsOpenCall() }, Steps, Calls)
}

// EditProgress changes what a call knows of its tries.
func (x *Item) EditProgress(edit func(*pending.Progress)) {
	x.EditHead(func(h *pending.Head) {
		progress := pending.ParseProgress(h.Progress)
		edit(&progress)
		h.Progress = progress.Encode()
	})
}

// TakeCall removes a call, and returns it as an outcome that is to wait, with a new head.
func (d *Desk) TakeCall(r Ref, withOutcome *pending.Head) Item {
	x := d.Take(r)
	x.SetHead(withOutcome)
	x.closeCall(d.key)
	return x
}

// closeCall gives a call a line of its own, so that no outcome waits for another.
func (x *Item) closeCall(key string) {
	x.place = Ready
	x.line = "call " + x.call
	x.to = key
}

// DeferOutcome lets the outcome of a call wait until the entity is free, in the order of arrival.
func (d *Desk) DeferOutcome(r Ref, withOutcome *pending.Head, m Moment) {
	x := d.TakeCall(r, withOutcome)
	d.add(x, Ready, d.arrival(m))
}
