package protocol

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// exclusion says when a member that was left out, since another could not reach it, may be a member again. Each further exclusion
// lasts longer. If only one direction of a link is broken, the excluded member itself reports no problem and would return at
// once.
type exclusion struct {
	times uint
	until time.Duration
}

const (
	excludedFor     = time.Second // length of the second exclusion; the first has none
	maxExcluded     = 3           // how often that length may double
	forgetExclusion = time.Minute // time after the end of an exclusion until it is forgotten
)

// exclusions are those of this term.
type exclusions map[vnode.Member]exclusion

// remember begins an exclusion of each member that the next record leaves out.
func (x exclusions) remember(old, next []vnode.Member, now time.Duration) {
	for _, m := range old {
		if slices.Contains(next, m) {
			continue
		}
		e := x[m]
		if e.until = now; e.times > 0 {
			e.until += excludedFor << min(e.times-1, maxExcluded)
		}
		e.times++
		x[m] = e
	}
}

// expire forgets exclusions that are long over. It reports whether an instance that asks to be a member may now be one again.
func (x exclusions) expire(r *reports, a vnode.Assignment, now time.Duration) (returns bool) {
	for m, e := range x {
		if now >= e.until+forgetExclusion {
			delete(x, m)
			continue
		}
		_, asks := r.of(m)
		returns = returns || now >= e.until && asks && a.Index(m.Instance) < 0
	}
	return returns
}

// ends returns when the members that still ask may be members again.
func (x exclusions) ends(r *reports, now time.Duration) []time.Duration {
	var at []time.Duration
	for m, e := range x {
		if _, asks := r.of(m); asks && now < e.until {
			at = append(at, e.until)
		}
	}
	return at
}
