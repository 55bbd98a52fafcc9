package entity

import (
	"bytes"
	"slices"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file has what a turn does within a transaction; see [Step] for the rules, and hold_atomic.go for the picture.
// The turn of a participant stages its effects as any other does. They then go into a layer of its draft, and come
// back from there: for the next step of that transaction, and for the landing.

// drafting is the part of a participant's [Turn] for the effects that a turn does not stage otherwise.
type drafting struct {
	rows     []rows.Change // guarded like the turn's edit
	messages vnode.Outbox

	inherited []work.Item // the timers, schedules and calls that earlier steps have added
}

// inheritedIDs returns the ids of those; nil outside a participant.
func (d *drafting) inheritedIDs() map[string]bool {
	if d == nil || len(d.inherited) == 0 {
		return nil
	}
	ids := make(map[string]bool, len(d.inherited))
	for i := range d.inherited {
		ids[d.inherited[i].ID()] = true
	}
	return ids
}

// isAtomic reports whether the method runs within a transaction, if it has steps.
func (t *Turn) isAtomic() bool { return t.waiter.joins() || t.part.of.atomic }

// root returns the value of [steps.Terms].Root.
func (t *Turn) root() string {
	switch {
	case t.waiter.joins():
		return t.waiter.transaction.Command + " in " + t.waiter.transaction.Root
	case t.part.of.atomic:
		return t.part.of.name + " in " + t.key
	}
	return ""
}

// whyNotInParticipant returns nil unless the turn is that of a participant, which must not use a function.
func (t *Turn) whyNotInParticipant(function string) error {
	if !t.waiter.joins() {
		return nil
	}
	return steps.OutsideError(t.root(), function+" in "+t.part.name.String(), "wait in the atomic command itself")
}

// lands reports whether the turn is that of a root whose participants change if it commits.
func (t *Turn) lands() bool { return slices.ContainsFunc(t.claims, pending.Claim.Lands) }

// noteRow follows a change of a collection. It needs the lock of the rows.
func (t *Turn) noteRow(c *collection, verb rows.Verb, key, value []byte) {
	if t.draft != nil {
		change := rows.Change{Verb: verb, Collection: c.name, Keys: c.keys, Key: bytes.Clone(key), Value: value}
		t.draft.rows = append(t.draft.rows, change)
	}
}

// draftEmitter is [Turn.emitter] for a participant.
func (t *Turn) draftEmitter() *sheaf.Turn { return vnode.Diverted(t.turn, &t.draft.messages) }

// restage stages what a method can see of some layers, apart from the state. It panics if rows cannot be read.
func (t *Turn) restage(layers []work.Layer) {
	for _, l := range layers {
		for i := range l.Rows {
			t.editRows().Apply(&l.Rows[i])
		}
	}

	top := work.Top(layers)
	for _, x := range top.Added {
		t.added = append(t.added, staged{x, x.Head()})
	}
	for _, id := range top.Ended {
		if x, found := t.work.Cancellable(id, t.editRows); found { // or else an operator has ended it
			t.cancel(&x)
		}
	}
	t.stopped = slices.Clone(top.Stopped)
	t.deleted = top.Deletes
}

// restageOutgoing follows [Turn.restage] in a landing. It panics if the app no longer has an output.
func (t *Turn) restageOutgoing(layers []work.Layer) {
	for _, l := range layers {
		for i := range l.Sends {
			t.sends = append(t.sends, outgoing{l.Sends[i].To(), commandOf(&l.Sends[i], t.key)})
		}
		for _, m := range l.Messages {
			vnode.EmitEncoded(t.turn, m.Output, m.Bytes)
		}
	}
}

// hasStagedBeyond reports whether the method has done anything but change the state, on top of a layer.
func (t *Turn) hasStagedBeyond(top *work.Layer) bool {
	isSame := func(x staged, y work.Item) bool { return new(x.encoded()).Equal(&y) }
	isEndedBelow := func(x work.Item) bool { return slices.Contains(top.Ended, x.ID()) }
	cancels := len(t.cancelled) > 0 && !isEndedBelow(t.cancelled[len(t.cancelled)-1])
	return len(t.draft.rows)+len(t.sends)+t.emitted > 0 || t.deleted || cancels ||
		len(t.stopped) > len(top.Stopped) || !slices.EqualFunc(t.added, top.Added, isSame)
}

// layer returns what the method has staged, without the state.
func (t *Turn) layer() *work.Layer {
	if t.trace.Exists() {
		t.passTrace()
	}
	l := &work.Layer{
		Scope: t.waiter.transaction.Scope, Deletes: t.deleted, Stopped: t.stopped, Rows: t.draft.rows,
	}
	for i := range t.added {
		l.Added = append(l.Added, t.added[i].encoded())
	}
	for i := range t.cancelled {
		l.Ended = append(l.Ended, t.cancelled[i].ID())
	}
	for i := range t.sends {
		x := &t.sends[i]
		l.Sends = append(l.Sends, work.NewCommand(t.key, x.to, x.name, x.body, &x.Head, 0))
	}
	t.draft.messages.EachOpen(func(output string, message []byte) {
		l.Messages = append(l.Messages, work.Message{Output: output, Bytes: message})
	})
	return l
}
