package vnode

import (
	"fmt"
	"maps"
	"sync"

	"github.com/sheaf-go/sheaf/internal/journal/notes"
)

// journal is the part of a [host] that writes notes. With a journal, an answer waits for a note,
// and for no epoch; see package notes.
type journal interface {
	// MayNote reports whether the journal takes notes now.
	MayNote() bool
	// Admits reports whether a note may have unsealed events of these sources.
	Admits(sources []notes.Position) bool
	// Note copies a note, and sends the replies once that is durable. It returns at once, and reports whether it has taken them.
	Note(n *notes.Note, replies []Reply) bool
	// ShareEpoch follows a note with messages for sinks. It reports whether the journal will ask for
	// their epoch. Otherwise the vnode asks at once.
	ShareEpoch() bool
}

// draft is the memory in which a note is made.
type draft struct {
	notes.Note
	replies []Reply
}

var drafts = sync.Pool{New: func() any { return new(draft) }} //nolint:gochecknoglobals // a pool, which the collector empties

// resumeNotes makes a new activation what the last one was at its newest note. The sum is nil
// without a journal.
func (a *actorCore) resumeNotes(sum *notes.Sum, view *View) {
	if sum == nil {
		return
	}
	a.journal = a.host
	a.patcher.Forget()
	a.beginEarly(sum, view)
	if a.rules.noting().Resume(a.rules, a.outbox, sum); sum.Notes == 0 {
		return
	}
	if len(sum.Times) > 0 {
		first := *view
		first.Newest, a.turn.steps.marks.first = map[string]Millis{}, &first
		maps.Copy(first.Newest, view.Newest)
		for name, at := range sum.Times {
			a.accepted[name], first.Newest[name] = Millis(at), first.Newest[name].Later(Millis(at))
		}
	}
	a.setChanged(true)
	if a.reportOutbox(); len(sum.Messages) > 0 {
		a.hurry()
	}
}

// writeNote passes the kept answers to the journal, with all that has changed, and reports whether that has taken them.
func (a *actorCore) writeNote() bool {
	if a.journal == nil || a.answers.declined || a.facts.live.mark() >= lastNoted || !a.journal.MayNote() {
		return false
	}
	d := drafts.Get().(*draft) //nolint:forcetypeassert // see New
	defer func() {
		d.Reset()
		clear(d.replies)
		d.replies = d.replies[:0]
		drafts.Put(d)
	}()
	if !a.rules.noting().Describe(&d.Note, a.outbox) || !a.journal.Admits(d.Sources) {
		return false
	}
	for name, at := range a.accepted {
		d.Times = append(d.Times, notes.Time{Name: name, At: int64(at)})
	}
	a.encodeNote(&d.Note)
	d.replies = a.answers.asReplies(d.replies, a.id)
	d.replies, _ = a.lateReplies(d.replies, lastNoted)
	if a.answers.declined = !a.offerNote(d); a.answers.declined {
		return false
	}
	a.slice.untyped().Noted()
	a.rules.noting().Noted(a.outbox)
	a.late.ready = nil
	a.waits.urgent = false
	clear(a.answers.kept)
	if a.answers.kept = a.answers.kept[:0]; !a.postEarly(d.Messages) { // only a seal lets the others leave
		a.hurry()
	}
	return true
}

// offerNote reports whether the journal has taken a draft.
func (a *actorCore) offerNote(d *draft) bool {
	if len(d.Delta) > notes.MaxSize { // it may lack entries, however short their patches are
		return false
	}
	a.patcher.Shorten(&d.Note, a.host)
	taken := a.journal.Note(&d.Note, d.replies)
	if !taken {
		a.patcher.Forget()
	}
	return taken
}

// encodeNote tries the changed states as a capture does: one that no epoch can hold must not become durable.
func (a *actorCore) encodeNote(n *notes.Note) {
	a.doing = "capture"
	a.watch.Enter(caller{a})
	var err error
	if n.Delta, err = a.slice.untyped().Changes(n.Delta); err == nil {
		err = a.turns.checkReadable(n.Delta)
	}
	if err == nil && a.app.folds {
		a.watch.Step(func() { a.doing = "fold" })
		_, err = a.turns.fold()
	}
	if err != nil {
		panic(fmt.Errorf("write a note: %w", err))
	}
	a.watch.Leave()
}

// asReplies appends the kept answers as replies.
func (x *answers) asReplies(all []Reply, v ID) []Reply {
	list := make([]Answer, len(x.kept)) // each reply has a part of it
	first := 0
	for i, k := range x.kept {
		if n := len(all); n == 0 || all[n-1].Origin != k.origin || all[n-1].Generation != k.generation {
			all = append(all, Reply{Kind: Took, Vnode: v, Origin: k.origin, Generation: k.generation})
			first = i
		}
		list[i] = k.Answer
		all[len(all)-1].Answers = list[first : i+1 : i+1]
	}
	return all
}
