package state

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/cluster"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	// radix sets how far captures reach back: over 1, radix, radix², … epochs.
	radix = 8
	// bound limits the stored bytes, as a multiple of the state: above it, vnodes write new bases.
	bound = 1.8
	// most is the largest share of the vnodes that write a new base in one epoch.
	most = 1.0 / 16
	// groups is the number of groups of vnodes. Each reaches far back in other epochs, so that no epoch is much larger than
	// others.
	groups = 8
	// rewrite is the number of changed entries above a base, as a multiple of the keys, from which a vnode writes a new base.
	rewrite = 1.15
	// overdue is that multiple above which a vnode does not wait for its turn, which it may have missed after a quiet epoch.
	overdue = 1.75
)

// Reaches is the compaction policy of one instance. In attempt n, a vnode reaches back over the largest power of radix that
// divides n, with n shifted by group. All vnodes of a group do so together, so that whole segments of changes become
// obsolete. While more than bound times the state is stored, the vnodes with the oldest bases write new ones, idle vnodes
// too: a 32nd of all, and up to a 16th if much more is stored.
type Reaches struct {
	newest *local.Newest
	plans  *cluster.Plans

	mu      sync.Mutex // guards the fields below
	attempt vnode.Attempt
	keys    []int // by vnode
	anew    vnode.Set
	all     bool // every vnode writes a new base, since an older version of the app wrote the sealed states
	to      [groups]vnode.Epoch
}

func newReaches(newest *local.Newest, plans *cluster.Plans) *Reaches {
	return &Reaches{newest: newest, plans: plans}
}

// Of returns the epoch down to which a vnode's capture reaches; 0 for a new base.
func (r *Reaches) Of(a vnode.Attempt, v vnode.ID, s vnode.Sizes) vnode.Epoch {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keys == nil {
		r.keys = make([]int, len(r.newest.Load().Rec.Tips))
	}
	r.keys[v] = s.Keys
	if a != r.attempt {
		r.attempt = a
		k := r.newest.Load()
		r.plan(k.Rec, k.Owned)
	}
	if r.all || r.plans.NeedBases() || r.anew.Has(v) || s.Chained == 0 || outgrown(a, v, s) {
		return 0
	}
	return max(s.Base, r.to[v%groups])
}

// outgrown reports whether the next changes of a vnode would make the changes above its base too many. If many keys change, all
// vnodes come to that point in the same attempt. So only half of them write their bases then, and the others in the next one.
func outgrown(a vnode.Attempt, v vnode.ID, s vnode.Sizes) bool {
	changes, keys := float64(s.Since+s.Newest), float64(s.Keys)
	return changes > overdue*keys || a.Number%2 == uint64(v)%2 && changes >= rewrite*keys
}

func (r *Reaches) plan(rec *backend.Record, owned []vnode.ID) {
	r.anew, r.all = nil, rec.StateVersion != rec.Identity.AppVersion
	for g := range r.to {
		n, digit := r.attempt.Number+9*uint64(g), uint64(1)
		for n%(digit*radix) == 0 {
			digit *= radix
		}
		r.to[g] = vnode.Epoch(r.attempt.Number - min(digit, r.attempt.Number))
	}
	var stored, live, entries, bytes float64
	bases, own := make([]vnode.Epoch, len(rec.Tips)), make([]bool, len(rec.Tips))
	for _, v := range owned {
		own[v] = true
	}
	for i := range rec.Segments {
		s := &rec.Segments[i]
		ours := false
		for v := range s.Vnodes.All {
			if ours = ours || own[v]; own[v] && bases[v] == 0 {
				bases[v] = s.Through
			}
		}
		if ours {
			stored += float64(s.Size)
			entries, bytes = entries+float64(s.Entries), bytes+float64(s.Live)
		}
	}
	for v, base := range bases {
		if base > 0 {
			live += float64(r.keys[v]) * bytes / max(1, entries)
		}
	}
	excess := stored/max(live, 256<<10) - bound
	if excess <= 0 {
		return
	}
	oldest := slices.SortedFunc(slices.Values(owned), func(a, b vnode.ID) int { return cmp.Compare(bases[a], bases[b]) })
	for _, v := range oldest[:min(len(oldest), max((len(owned)+31)/32, int(math.Ceil(float64(len(owned))*min(most, excess/2)))))] {
		r.anew.Add(v)
	}
}
