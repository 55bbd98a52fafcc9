package ingest

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestUnsealedPositionsMissExactlyWhatIsLeftOut reads random logs in random pieces, and then again without one event.
func TestUnsealedPositionsMissExactlyWhatIsLeftOut(t *testing.T) {
	for seed := range uint64(500) {
		r, log := rand.New(rand.NewPCG(seed, 0)), []uint64{1}
		for range 50 {
			log = append(log, log[len(log)-1]+1+r.Uint64N(1+seed%3))
		}
		var read unsealedPositions
		for piece := range slices.Chunk(log, 1+r.IntN(9)) {
			read.add(piece)
		}
		read.add(log[r.IntN(50):])
		from := r.IntN(40)
		read.forget(log[r.IntN(from+1)])
		again := log[from+1:]
		if got := read.skipped(log[from], again); got != 0 {
			t.Fatalf("seed %d: the same log lacks %d", seed, got)
		}
		i := r.IntN(len(again) - 1)
		if got := read.skipped(log[from], slices.Delete(slices.Clone(again), i, i+1)); got != again[i] {
			t.Fatalf("seed %d: got %d, want %d", seed, got, again[i])
		}
	}
}

func TestFullUnsealedPositionsKeepTheNewest(t *testing.T) {
	var read unsealedPositions
	const last = 8 * maxSpans
	for at := uint64(4); at <= last; at += 4 {
		read.add([]uint64{at - 2, at})
	}
	if got := read.skipped(last-2, []uint64{last + 2}); got != last || len(read) > maxSpans {
		t.Errorf("got %d from %d spans, want %d from at most %d", got, len(read), last, maxSpans)
	}
}
