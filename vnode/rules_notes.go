package vnode

import (
	"github.com/sheaf-go/sheaf/internal/journal/notes"
	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// noteRules decides when a vnode may write a note, and what that holds besides states (I22). An outbox is nil if the app has none.
type noteRules struct {
	rules   *Rules // nil without a journal
	first   bool   // see [notes.Sum]
	unnoted map[string]struct{}
}

// Resume begins an activation that has a journal, with what its notes hold.
func (x *noteRules) Resume(r *Rules, o *Outbox, sum *notes.Sum) {
	*x = noteRules{rules: r, first: sum.First, unnoted: map[string]struct{}{}}
	for name, p := range sum.Producers {
		r.applied[name] = Position{p.Generation, p.At}
	}
	lane.Resume(r.lanes, sum.Sources)
	if len(sum.Messages) == 0 {
		return
	}
	o.open, o.whole, o.noted, o.sends.earliest = sum.Messages, len(sum.Messages), len(sum.Messages), Millis(sum.Earliest)
	_ = eachOf(o.open, func(output string, message []byte) error { // an outbox has encoded them
		if output == layout.Sent {
			o.sends.weight += len(message) + sentOverhead
		}
		return nil
	})
}

// Describe fills in a note, or reports that only an epoch can make the vnode's state durable. It changes nothing.
//
// A store without an epoch does not know the types of its states yet. The last wake-ups would run twice after a restore. And a capture of an earlier
// activation could still be sealed: it has other tries of the same events (I20).
func (x *noteRules) Describe(n *notes.Note, o *Outbox) bool {
	r := x.rules
	if r.view.Epoch == 0 || r.view.Over || !x.first && r.base.Activation != r.activation {
		return false
	}
	for s, at := range lane.Unsealed(r.lanes) {
		if s.Log == "" { // the program of a resumable producer may wait for an epoch before it sends these again
			return false
		}
		n.Sources = append(n.Sources, notes.Position{Name: s.Name, At: at})
	}
	n.Follows, n.Version = notes.Follows{Vnode: int(r.id), Base: noteSlice(r.base)}, r.view.Assignment.Version
	if len(r.pending) > 0 {
		n.Captured = noteSlice(r.pending[len(r.pending)-1].slice)
	}
	for name := range x.unnoted {
		n.Producers = append(n.Producers, notes.Position{Name: name, Generation: r.applied[name].Generation, At: r.applied[name].At})
	}
	return o == nil || o.describe(n) <= notes.MaxSize
}

// Noted says that the journal has taken the note.
func (x *noteRules) Noted(o *Outbox) {
	if clear(x.unnoted); o == nil {
		return
	}
	for i := range o.groups {
		o.groups[i].noted = len(o.groups[i].messages)
	}
	o.noted, o.output = len(o.open), ""
}

// describe adds the messages that no note has yet, and returns their bytes.
func (o *Outbox) describe(n *notes.Note) (size int) {
	add := func(a Attempt, messages []byte, s *sends) {
		if size += len(messages); len(messages) > 0 {
			n.Messages = append(n.Messages, notes.Run{Captured: notes.Attempt{Term: a.Term, Number: a.Number}, Earliest: int64(s.earliest), Bytes: messages})
		}
	}
	for i := range o.groups {
		g := &o.groups[i]
		add(g.attempt, g.messages[g.noted:], &g.sends)
	}
	add(Attempt{}, o.open[o.noted:], &o.sends)
	return size
}

func noteSlice(s SliceID) notes.Slice {
	return notes.Slice{Life: notes.Life(s.Activation), Attempt: notes.Attempt{Term: s.Attempt.Term, Number: s.Attempt.Number}}
}
