package state

import "github.com/sheaf-go/sheaf/vnode"

const (
	radix  = 8  // captures reach back over 1, radix, radix², … beats
	levels = 12 // number of these lengths
	groups = 8  // of vnodes; each reaches far back in other beats, so that no epoch is much larger than others
)

// compactionSchedule says how far captures reach back. A beat is an attempt in which the instance
// writes. In beat n, a vnode reaches back over the largest power of radix that divides n, with n
// shifted by group. All vnodes of a group do so together, so that whole segments of changes become
// obsolete.
type compactionSchedule struct {
	n    uint64                      // of the newest beat
	last [groups][levels]vnode.Epoch // attempt of the newest beat that reached back over at least radix^level
	to   [groups]vnode.Epoch         // how far the newest beat reaches
}

func shifted(n uint64, group int) uint64 { return n + (radix+1)*uint64(group) }

// beat counts an attempt. The first one takes all attempts before it for beats, so that a process that starts often still reaches far back.
func (r *compactionSchedule) beat(attempt vnode.Epoch) {
	if r.n == 0 {
		r.begin(uint64(attempt) - 1)
	}
	r.n++
	for g := range r.last {
		for level, n := 0, shifted(r.n, g); level < levels; level, n = level+1, n/radix {
			if r.to[g], r.last[g][level] = r.last[g][level], attempt; n%radix != 0 {
				break
			}
		}
	}
}

// newest returns the attempt of the newest beat.
func (r *compactionSchedule) newest() vnode.Epoch { return r.last[0][0] }

// again lets an attempt take the place of the newest beat, which was not sealed.
func (r *compactionSchedule) again(attempt vnode.Epoch) {
	for g, old := 0, r.newest(); g < groups; g++ {
		for level := 0; level < levels && r.last[g][level] == old; level++ {
			r.last[g][level] = attempt
		}
	}
}

func (r *compactionSchedule) begin(n uint64) {
	r.n = n
	for g := range r.last {
		for level, length := 0, uint64(1); level < levels; level, length = level+1, length*radix {
			r.last[g][level] = vnode.Epoch(n - min(n, shifted(n, g)%length))
		}
	}
}

// reach returns the epoch back to which a vnode reaches in the newest beat.
func (r *compactionSchedule) reach(v vnode.ID) vnode.Epoch { return r.to[v%groups] }
