package vnode

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/google/uuid"
)

// Epoch numbers a sealed state of the whole store. 0 is the empty state before the first seal.
type Epoch uint64

// Attempt is one try at sealing an epoch. Its number becomes the epoch's number if it succeeds. Attempts are ordered by term,
// then number, and are equal only if all three fields are.
type Attempt struct {
	Term    uint64 // term of the coordinator
	Number  uint64 // grows over the life of the store; number of the epoch if it is sealed
	Version uint64 // version of the assignment under which the attempt was opened
}

// Compare orders attempts by term, then number, then version.
func (a Attempt) Compare(b Attempt) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Number, b.Number), cmp.Compare(a.Version, b.Version))
}

// IsZero reports whether a names no attempt.
func (a Attempt) IsZero() bool { return a == Attempt{} }

// String prints term.number@version.
func (a Attempt) String() string { return fmt.Sprintf("%d.%d@%d", a.Term, a.Number, a.Version) }

// Activation identifies the time of a vnode from one restore to the next: the N-th restore of an incarnation.
type Activation struct {
	Incarnation uuid.UUID
	N           uint64
}

// SliceID identifies a captured slice of a vnode. No two captures share an id, since an activation captures once per attempt. The
// zero SliceID is the empty slice with which every vnode starts.
type SliceID struct {
	Activation Activation
	Attempt    Attempt
}

// Position is the position of the last event of a producer or source that has been applied, in a generation. A source has
// generation 0. The zero Position lies before the first event.
type Position struct {
	Generation uint64
	At         uint64
}

// Positions maps the names of producers and sources to their positions.
type Positions map[string]Position

// Clone returns a copy.
func (p Positions) Clone() Positions {
	if p == nil {
		return Positions{}
	}
	return maps.Clone(p)
}
