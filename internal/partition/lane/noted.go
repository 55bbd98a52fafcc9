package lane

import "iter"

// These are functions, since programs can reach the methods of a [Receiver].

// Unsealed yields the sources of which a receiver has taken events above the cut, with the position of the newest.
func Unsealed(r *Receiver) iter.Seq2[*Source, uint64] {
	return func(yield func(*Source, uint64) bool) {
		for i, at := range r.seen {
			if s := &r.table.Sources[i]; at > s.Cut && !yield(s, at) {
				return
			}
		}
	}
}

// Resume gives a new receiver the positions that a journal has kept.
func Resume(r *Receiver, positions map[string]uint64) {
	for name, at := range positions {
		if i, listed := r.table.Find(name); listed { // otherwise it is sealed
			r.seen[i] = at
		}
	}
}
