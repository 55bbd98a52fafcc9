package rows

import (
	"cmp"
	"slices"
)

// Trail lists the pages that the turns of one entity have written, in order. The owner keeps it in
// memory while somebody follows a map of the entity. It has no row and no key, so erasing passes it by.
type Trail struct {
	end       Place
	forgotten uint64 // the last position whose page may be missing
	steps     []step // by position; an element never changes, so a [Stretch] may share them
	distinct  int    // their number after the last compaction
}

// Place is a point in a trail. The zero Place is in none. It is a part of the wire format.
type Place struct {
	Trail    uint64 `cbor:",omitempty"`
	Position uint64 `cbor:",omitempty"`
}

type step struct{ position, page uint64 }

// mostTrailed is the number of distinct pages that a trail keeps for certain. A reader that lags by
// more may have to read the whole map again.
const mostTrailed = 4096

// NewTrail takes a number above 0 that no other trail of the entity has had, on any member.
func NewTrail(id uint64) *Trail { return &Trail{end: Place{Trail: id}} }

// Add notes that a page was written or deleted.
func (t *Trail) Add(page uint64) {
	const leastSteps = 16
	if len(t.steps) >= 2*t.distinct+leastSteps {
		t.compact()
	}
	t.end.Position++
	t.steps = append(t.steps, step{t.end.Position, page})
}

// compact keeps only the last step of each page, and of these only the newest.
func (t *Trail) compact() {
	var kept []step
	seen := make(map[uint64]bool, t.distinct)
	for _, s := range slices.Backward(t.steps) {
		if seen[s.page] {
			continue
		}
		if len(kept) == mostTrailed {
			t.forgotten = s.position
			break
		}
		seen[s.page] = true
		kept = append(kept, s)
	}
	slices.Reverse(kept)
	t.steps = kept
	t.distinct = len(kept)
}

// Stretch is what follows a place in a trail, at one moment.
type Stretch struct {
	continues bool // the trail has all that follows the place; otherwise there are no steps
	steps     []step
	end       Place
}

// Since returns what follows a place. That stays valid while the trail grows.
func (t *Trail) Since(p Place) Stretch {
	if p.Trail != t.end.Trail || p.Position < t.forgotten || p.Position > t.end.Position {
		return Stretch{end: t.end}
	}
	first, _ := slices.BinarySearchFunc(t.steps, p.Position+1, func(s step, position uint64) int {
		return cmp.Compare(s.position, position)
	})
	return Stretch{continues: true, steps: t.steps[first:], end: t.end}
}

// Keys returns the key of each page, perhaps several times.
func (s Stretch) Keys(owner string) (all []string) {
	for _, step := range s.steps {
		all = append(all, PageKey(owner, step.page))
	}
	return all
}
