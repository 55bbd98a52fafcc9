package state

import (
	"testing"

	"github.com/sheaf-go/sheaf/vnode"
)

// Whatever the gaps between beats, a capture reaches back exactly to an earlier one, over the power of radix that divides its number.
func TestCompactionScheduleCountsBeatsAndNotAttempts(t *testing.T) {
	for _, gap := range []uint64{1, 13} {
		const first = 1000
		var r compactionSchedule
		attemptOf := func(n uint64) uint64 { return min(n, first) + (max(n, first)-first)*gap }
		for n := uint64(first); n < 3000; n++ {
			r.beat(vnode.Epoch(attemptOf(n)))
			for g := range groups {
				length := uint64(1)
				for shifted(n, g)%(length*radix) == 0 {
					length *= radix
				}
				if got, want := r.reach(vnode.ID(g)), attemptOf(n-length); uint64(got) != want {
					t.Fatalf("gap %d, beat %d, group %d: reaches to %d, want %d", gap, n, g, got, want)
				}
			}
		}
	}
}
