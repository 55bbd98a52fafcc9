package protocol_test

import (
	"flag"
	"maps"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/journal/notes"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/vnode"
)

// In some worlds one process at a time has the store, and a journal. An answer then waits for a note, and promises every try that its vnode has
// applied: a later epoch must seal these and no others (I22). A crash loses notes that are not synced.

var simJournals = flag.Bool("sim.journal", false, "give every schedule a journal")

// simJournal outlives the processes.
type simJournal struct {
	notes    []simNote
	synced   int
	promised map[simMessage]uint64 // tries, by event
}

// simNote is a stored note, with what the simulator knows of its vnode at that time.
type simNote struct {
	follows notes.Follows
	stored  []byte
	tried   []simMessage
	applied applied
	taken   map[string]uint64
}

// simJournalWriter is the part of a journal that ends with its process.
type simJournalWriter struct {
	claims   notes.Claims
	waiting  []int // notes whose answers are not given yet
	restored vnode.Set
}

// giveJournal decides whether a world has a journal. Its operator then repairs nothing, and runs one version.
func (w *world) giveJournal() {
	ofNotes := slices.Contains([]mutation{sourcesUnnoted, claimsUnheld, sealEndsNotes, notesAfterPanic, notedAgain, unfoldedNotes}, w.mutation)
	if ofNotes || w.mutation == noMutation && (*simJournals || w.seed%19 == 18) {
		w.journal, w.instances, w.mistakes, w.upgrades = &simJournal{promised: map[simMessage]uint64{}}, 1, nil, nil
	}
}

// openJournal ends the process before p, which has the lock, and finds the claims of the notes that are left.
func (p *process) openJournal() {
	w, j := p.w, p.w.journal
	if j == nil {
		return
	}
	for _, q := range w.processes {
		q.up = false
	}
	if j.synced += w.r.IntN(len(j.notes) - j.synced + 1); j.synced < len(j.notes) {
		w.count("note lost")
	}
	j.notes = j.notes[:j.synced]
	j.each(p.rec, func(n *notes.Note, _ *simNote) {
		for _, at := range n.Sources {
			p.journalWriter.claims.Add(at, n.Version)
		}
	})
}

// each yields the notes that fit the slices of a record.
func (j *simJournal) each(rec *ledger.Record, yield func(*notes.Note, *simNote)) {
	for i := range j.notes {
		if x := &j.notes[i]; x.fits(rec) {
			if err := notes.Each(x.stored, func(n *notes.Note, _ []byte) error { yield(n, x); return nil }); err != nil {
				failf("I22 note %d: %v", i, err)
			}
		}
	}
}

func (x *simNote) fits(rec *ledger.Record) bool {
	return x.follows.Fits(journal.TipOf(rec, x.follows.Vnode))
}

// holdSources lets a coordinator ask for the claims.
func (p *process) holdSources(limits *protocol.CoordinatorLimits) {
	if p.w.journal == nil || p.w.mutation == claimsUnheld {
		return
	}
	limits.Noted = func(rec *ledger.Record, source string) bool {
		cut, _ := rec.CutOf(source)
		held := p.journalWriter.claims.Hold(source, cut.At, rec.Assignment.Version)
		if held {
			p.w.count("source held")
		}
		return held
	}
}

// resumeNotes applies the notes that fit the restored slice.
func (n *simVnode) resumeNotes(rec *ledger.Record) {
	w, journalWriter := n.p.w, &n.p.journalWriter
	if w.journal == nil {
		return
	}
	sum := notes.Sum{First: !journalWriter.restored.Has(n.id) || w.mutation == notesAfterPanic}
	journalWriter.restored.Add(n.id)
	n.tried = nil
	w.journal.each(rec, func(note *notes.Note, x *simNote) {
		if note.Vnode != int(n.id) {
			return
		}
		sum.Add(note, journal.TipOf(rec, note.Vnode), journal.RepairsOf(rec))
		if err := n.slice.noted.LoadNote(note.Delta); err != nil {
			failf("I22 v%d: %v", n.id, err)
		}
		n.tried, n.applied, n.dirty = x.tried, maps.Clone(x.applied), true
		for source, at := range x.taken {
			n.taken[source] = max(n.taken[source], at)
		}
		w.count("note applied")
	})
	n.rules.Notes.Resume(n.rules, &n.outbox, &sum)
}

// writeNote now and then passes the answers to the journal.
func (n *simVnode) writeNote() {
	p, w, j := n.p, n.p.w, n.p.w.journal
	var note notes.Note
	if j == nil || n.rules == nil || len(n.answers) == 0 || w.chance(.3) || !n.rules.Notes.Describe(&note, &n.outbox) {
		return
	}
	if w.mutation != unfoldedNotes && n.foldFails() {
		return
	}
	var err error
	if note.Delta, err = n.slice.noted.Changes(nil); err != nil {
		panic(err)
	}
	if w.misnote(&note); !p.journalWriter.claims.Take(&note) {
		return
	}
	n.slice.noted.Noted()
	n.rules.Notes.Noted(&n.outbox)
	slices.SortFunc(note.Producers, func(a, b notes.Position) int { return strings.Compare(a.Name, b.Name) }) // they come from a map
	w.sayf("NOTE %d of v%d: %v %v on %v", len(j.notes), n.id, note.Producers, note.Sources, note.Follows)
	n.answers, p.journalWriter.waiting = nil, append(p.journalWriter.waiting, len(j.notes))
	j.notes = append(j.notes, simNote{note.Follows, notes.Append(nil, &note), slices.Clip(n.tried), maps.Clone(n.applied), maps.Clone(n.taken)})
	written := len(j.notes)
	w.request(p, func() {
		j.synced = max(j.synced, written)
		p.answerNotes(func(i int) bool { return i < written })
	})
}

// misnote breaks a note under some mutations.
func (w *world) misnote(note *notes.Note) {
	switch w.mutation {
	case sourcesUnnoted:
		note.Sources = nil
	case sealEndsNotes:
		note.Captured = notes.Slice{}
	case notedAgain:
		for i := range note.Messages {
			note.Messages[i].Captured = notes.Attempt{}
		}
	}
}

// learnNotes gives the answers whose notes a record has replaced.
func (p *process) learnNotes() {
	if j := p.w.journal; j != nil {
		p.journalWriter.claims.Learn(parcel.CutsOf(p.rec), journal.RepairsOf(p.rec))
		p.answerNotes(func(i int) bool { return p.w.mutation != sealEndsNotes && !j.notes[i].fits(p.rec) })
	}
}

func (p *process) answerNotes(due func(note int) bool) {
	w := p.w
	p.journalWriter.waiting = slices.DeleteFunc(p.journalWriter.waiting, func(i int) bool {
		if !due(i) {
			return false
		}
		x := &w.journal.notes[i]
		w.count("answer by note")
		for _, m := range x.tried {
			w.oracle.keeps(m)
			w.journal.promised[m.turn()] = m.Try
			if sealed := w.oracle.vnodes[x.follows.Vnode].tries[m.turn()]; sealed != 0 && sealed != m.Try {
				failf("I22 an answer has seen %+v, and try %d is sealed", m, sealed)
			}
		}
		return true
	})
}

// keeps checks that no answer has seen another try of an event.
func (o *oracle) keeps(m simMessage) {
	if j := o.w.journal; j != nil && j.promised[m.turn()] != 0 && j.promised[m.turn()] != m.Try {
		failf("I22 %+v counts, and an answer has seen try %d", m, j.promised[m.turn()])
	}
}

// keptAll checks at the end that all promised tries are sealed.
func (o *oracle) keptAll() {
	if o.w.journal == nil {
		return
	}
	for m, try := range o.w.journal.promised {
		if !slices.ContainsFunc(o.vnodes, func(s sealedVnode) bool { return s.tries[m] == try }) {
			failf("I22 an answer has seen try %d of %+v, which is lost", try, m)
		}
	}
}

// unfoldable is added to some tries in a world with a journal. The app's fold panics on a state that has one.
const unfoldable = 1 << 40

// foldFails ends the activation if the fold panics.
func (n *simVnode) foldFails() bool {
	if n.p.w.journal == nil {
		return false
	}
	for _, s := range n.slice.All {
		if s.Drawn >= unfoldable {
			n.p.w.count("fold failed")
			n.restore()
			return true
		}
	}
	return false
}
