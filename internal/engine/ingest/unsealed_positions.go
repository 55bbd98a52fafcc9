package ingest

import (
	"cmp"
	"slices"
)

// maxSpans bounds the memory of [unsealedPositions] (I8): 16 bytes each.
const maxSpans = 1 << 16

// unsealedPositions holds the positions of the unsealed events that a source has read. When it reads
// them again, all must be there (I4). A log without gaps needs one span. When it is full, it holds the
// oldest positions and the newest one.
type unsealedPositions []span

// span holds consecutive positions.
type span struct{ first, last uint64 }

// add adds ascending positions, as far as they are new.
func (t *unsealedPositions) add(positions []uint64) {
	first, last := positions[0], positions[len(positions)-1]
	switch {
	case last-first == uint64(len(positions)-1):
		t.extend(span{first, last})
	case len(*t) == maxSpans:
		t.extend(span{last, last})
	default:
		for _, at := range positions {
			t.extend(span{at, at})
		}
	}
}

func (t *unsealedPositions) extend(s span) {
	if n := len(*t); n > 0 && s.first-1 <= (*t)[n-1].last {
		(*t)[n-1].last = max((*t)[n-1].last, s.last)
		return
	}
	*t = append((*t)[:min(len(*t), maxSpans-1)], s)
}

// behind returns the spans that reach beyond a position.
func (t unsealedPositions) behind(at uint64) unsealedPositions {
	i, found := slices.BinarySearchFunc(t, at, func(s span, at uint64) int { return cmp.Compare(s.last, at) })
	if found {
		i++
	}
	return t[i:]
}

// forget drops the positions up to one.
func (t *unsealedPositions) forget(to uint64) {
	if *t = t.behind(to); len(*t) > 0 {
		(*t)[0].first = max((*t)[0].first, to+1)
	}
}

// skipped returns the first of these positions that a reader has jumped over, on its way from at
// through positions; 0 if there is none.
func (t unsealedPositions) skipped(at uint64, positions []uint64) uint64 {
	t = t.behind(at)
	for _, next := range positions {
		if len(t) == 0 {
			break
		}
		if want := max(t[0].first, at+1); want < next {
			return want
		}
		if at = next; at == t[0].last {
			t = t[1:]
		}
	}
	return 0
}

// last returns the newest position; 0 if there is none.
func (t unsealedPositions) last() uint64 {
	if len(t) == 0 {
		return 0
	}
	return t[len(t)-1].last
}
