//go:build slow

package bed_test

import (
	"context"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// snapshot copies the files of an app that follows no feed while it is stopped, lets it run, and puts the copy back. Half of the operators forget to adopt it.
// The sinks work then, since only they can tell that the copy is older.
var snapshot = operation{"snapshot", func(s *stage) {
	if s == s.r.second {
		s = s.r.first
	}
	s.r.pinAll()
	s.stop()
	files, notes := s.copyFiles(), disktest.NewJournal(s.seed)
	if s.local != nil {
		s.local.CopyTo(notes)
	}
	s.startAll()
	s.r.advance()
	defer s.strandReader()()
	s.stop()
	s.mend()
	if s.replaceStore(files); s.local != nil {
		notes.CopyTo(s.local.Journal)
	}
	adopts := s.plan.draw(2) == 0
	s.tracef("BACK %s to a copy of its files; adopted: %v", s.name, adopts)
	if adopts {
		err := s.inStore(func(ctx context.Context, store *lifecycle.Store) error {
			_, err := store.Ledger.Adopt(ctx, store.Newest, lifecycle.NewWriter("adopt"), store.Newest.Identity.Cluster)
			return err
		})
		if err != nil {
			s.failf("adopt: %v", err)
		}
		s.points = slices.DeleteFunc(s.points, func(p savepoint) bool { return p.archive == nil }) // the manual does not promise a way to these
	}
	s.r.change(func() { s.returns.Add(1) })
	if s == s.r.shop && s.r.racks != nil && !adopts {
		s.r.racks.seen.Store(new(sightings))
	}
	s.startAll()
	s.r.attend("every member has its vnodes", s.whole)
	s.r.used("snapshot")
}}

// copyFiles copies the store at one moment.
func (s *stage) copyFiles() backend.Objects {
	ctx, to := context.Background(), s.newObjects()
	var keys []string
	err := s.place.List(ctx, "", func(key string, _ int64) bool { keys = append(keys, key); return true })
	for i := 0; i < len(keys) && err == nil; i++ {
		var data []byte
		if data, err = s.place.Get(ctx, keys[i], backend.Range{}); err == nil {
			err = to.Put(ctx, keys[i], data)
		}
	}
	if err != nil {
		s.failf("copy the files of %s: %v", s.name, err)
	}
	return to
}
