// Package notes describes what a vnode writes to the journal, so that an answer need not wait for an epoch (I22).
//
// A note holds all that the vnode has changed since its last note: states with their wake-ups, receipts, messages and positions. The sealed slice and
// the notes that fit it are the vnode as it was at the last of them. A note is no epoch: its changes stay unsealed, and a later capture replaces it.
package notes

import (
	"cmp"

	"github.com/google/uuid"
)

// MaxSize bounds the states of one note in bytes, and its messages. Beyond that, an epoch is about as quick.
const MaxSize = 16 << 20

// Life is an activation of a vnode.
type Life struct {
	Incarnation uuid.UUID
	N           uint64
}

// Attempt orders the captures of one activation.
type Attempt struct{ Term, Number uint64 }

func (a Attempt) after(b Attempt) bool {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Number, b.Number)) > 0
}

// Slice names a capture, as vnode.SliceID does.
type Slice struct {
	Life    Life
	Attempt Attempt
}

// Follows names the slices on which a note may be applied.
type Follows struct {
	Vnode    int
	Base     Slice // the newest that the vnode knew to be sealed
	Captured Slice // its newest capture since; zero if there is none
}

// Fits reports whether a sealed slice was captured before the note. If one note of a vnode fits, all later ones do.
func (f *Follows) Fits(tip Slice) bool {
	return tip == f.Base || f.Captured != (Slice{}) && tip.Life == f.Captured.Life && !tip.Attempt.after(f.Captured.Attempt)
}

// Note holds the changes of a vnode since its last note, or since its sealed slice.
type Note struct {
	Follows
	Version   uint64     // of the assignment that the vnode knew
	Producers []Position // those that have moved
	Sources   []Position // all that are above their cuts
	Times     []Time     // all that no record has yet
	Delta     []byte
	Messages  []Run
	Types     uint64 // with messages: stands for their types
	Patches   []byte // stand for further entries of the delta; see [Patcher] and [Replay]
}

// Position is that of a vnode in a source, or in a generation of a plain producer.
type Position struct {
	Name           string
	Generation, At uint64
}

// Time is that of the newest accepted event of a source, or a mark of closed windows.
type Time struct {
	Name string
	At   int64
}

// Run is a part of an outbox. Its first message names its output.
type Run struct {
	Captured Attempt // of the first capture that holds it; zero if none does
	Earliest int64   // no event that it sends holds the time before this; 0 for none
	Bytes    []byte
}

// Reset empties the note, and keeps its memory.
func (n *Note) Reset() {
	clear(n.Messages)
	*n = Note{
		Producers: n.Producers[:0], Sources: n.Sources[:0], Times: n.Times[:0],
		Delta: n.Delta[:0], Messages: n.Messages[:0], Patches: n.Patches[:0],
	}
}

// States is the slice of a vnode, as notes see it.
type States interface {
	// Changes appends the entries that no note and no sealed capture holds. It stops soon after [MaxSize].
	Changes(delta []byte) ([]byte, error)
	// Noted says that the journal has taken these.
	Noted()
	// LoadNote applies the delta of a note, after those of the sealed chain. Its entries count as changed.
	LoadNote(delta []byte) error
}
