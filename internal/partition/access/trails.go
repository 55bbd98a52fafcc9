package access

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/internal/rows"
)

// Trails has a [rows.Trail] for each entity of one vnode whose map somebody follows. The zero value is ready.
type Trails struct {
	some    atomic.Bool // byOwner is not empty, so that a turn without followers takes no lock
	mu      sync.Mutex  // guards byOwner, and its trails
	byOwner map[string]*trail
}

type trail struct {
	*rows.Trail
	check  *time.Timer
	unused int // checks in a row that have found no reader and no watch
}

// A trail ends at the second check that finds it unused (I8). One may fall between a hint and its read.
const (
	checkTrail = time.Minute
	mostUnused = 2
)

// Since returns the pages of an entity that were written after a place. It must run between two turns.
// If the entity has no trail, it begins one, which stays while it is read or isWatched says so.
func (ts *Trails) Since(owner string, p rows.Place, isWatched func() bool) rows.Stretch {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.byOwner[owner]
	if t == nil {
		t = &trail{Trail: rows.NewTrail(rand.Uint64() | 1)}
		t.check = time.AfterFunc(checkTrail, func() { ts.check(owner, t, isWatched()) })
		if ts.byOwner == nil {
			ts.byOwner = map[string]*trail{}
		}
		ts.byOwner[owner] = t
		ts.some.Store(true)
	}
	t.unused = 0
	return t.Since(p)
}

func (ts *Trails) check(owner string, t *trail, isWatched bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.unused++
	if isWatched {
		t.unused = 0
	}
	switch {
	case ts.byOwner[owner] != t: // it has ended just now
	case t.unused < mostUnused:
		t.check.Reset(checkTrail)
	default:
		ts.forget(owner)
	}
}

// Wrote takes the key of each page that the slice gets or loses.
func (ts *Trails) Wrote(key string) {
	if !ts.some.Load() {
		return
	}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t := ts.byOwner[rows.Owner(key)]; t != nil {
		t.Add(rows.PageOf(key))
	}
}

// EndAll ends each trail. An activation begins with it, since its pages may differ without a turn.
func (ts *Trails) EndAll() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for owner := range ts.byOwner {
		ts.forget(owner)
	}
}

// forget needs the lock.
func (ts *Trails) forget(owner string) {
	ts.byOwner[owner].check.Stop()
	delete(ts.byOwner, owner)
	if len(ts.byOwner) == 0 {
		ts.byOwner = nil // maps do not shrink
		ts.some.Store(false)
	}
}
