package state

import (
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/erase"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	// eraseBytes is about the most stored bytes that a member rewrites in one epoch for a round of
	// erasing, unless one vnode has more. Answers wait for that epoch.
	eraseBytes = 8 << 20
	// eraseAgain is how long a vnode is left out whose tables were too large for one base.
	eraseAgain = time.Minute
)

// erasing chooses the vnodes that write new bases for a round of erasing.
type erasing struct {
	old     erase.Old
	attempt vnode.Attempt
	chosen  vnode.Set              // in that attempt
	failed  map[vnode.ID]time.Time // they must not use up the bytes of every epoch
}

// choose plans an attempt that follows a record.
func (e *erasing) choose(a vnode.Attempt, rec *backend.Record, owned []vnode.ID) {
	if old := erase.OldOf(rec); old != e.old {
		*e = erasing{old: old, failed: map[vnode.ID]time.Time{}}
	}
	stale, _ := erase.Stale(rec)
	for v := range e.chosen.All {
		if rec.Attempt == e.attempt && stale.Has(v) {
			e.failed[v] = time.Now()
		}
	}
	e.attempt, e.chosen = a, nil
	if stale.Len() == 0 {
		return
	}
	left := int64(eraseBytes)
	for _, v := range owned {
		if left > 0 && stale.Has(v) && time.Since(e.failed[v]) >= eraseAgain {
			e.chosen.Add(v)
			left -= chainBytes(rec, v)
		}
	}
}

// Erases reports whether a vnode is chosen in the newest attempt. It may not rest then, even if it
// knows of no chain: a restore passes over slices that hold only messages.
func (r *Reaches) Erases(v vnode.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.erasing.chosen.Has(v)
}

// chainBytes estimates the stored bytes of a vnode.
func chainBytes(rec *backend.Record, v vnode.ID) (n int64) {
	for _, i := range rec.Chain(v) {
		s := &rec.Segments[i]
		n += s.Live / int64(s.Vnodes.Len())
	}
	return n
}
