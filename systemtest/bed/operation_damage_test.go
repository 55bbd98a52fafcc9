//go:build slow

package bed_test

import (
	"context"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/record/damage"
)

// damagedObject spoils one bit of an object that a backup has too. The members go on with it for a
// while, or start on it. Then the operator heals it beside them.
var damagedObject = operation{"damaged object", func(s *stage) {
	s.r.backUpAll()
	if s.failed() || !s.damageAnObject() {
		return
	}
	if s.plan.draw(2) == 0 { // so that it is read
		s.stopAll((*process).crash)
		s.startAll()
	}
	s.r.advance()
	s.r.advance()
	if s.isAdvised("sheaf heal") {
		s.count("damaged objects with advice", 1)
	}
	err := s.inStore(func(ctx context.Context, store *lifecycle.Store) error {
		healed, err := store.Heal(ctx, s.archive, lifecycle.HealOptions{})
		s.count("objects healed", len(healed))
		return err
	})
	if err != nil {
		s.failf("heal %s: %v", s.name, err)
	}
	s.r.used("damaged object")
}}

// damageAnObject changes a bit of a segment or parcel that the newest record and the newest backup
// both name. It returns false if there is none.
func (s *stage) damageAnObject() bool {
	ctx := context.Background()
	points, err := lifecycle.Points(ctx, s.archive)
	newest := s.inspect(lifecycle.Moment{})
	if err != nil || newest == nil {
		s.failf("read the store and the backups of %s: %v", s.name, err)
		return false
	}

	// Choose the object, and the part of it that is in use.
	parts := map[string]backend.Range{}
	for _, ref := range newest.Segments {
		parts[ref.Object()] = backend.Range{Offset: ref.Offset, Size: ref.Size}
	}
	for _, p := range newest.Parcels {
		parts[p.Key()] = backend.Range{Size: p.Size}
	}
	backedUp := points[len(points)-1].Objects
	maps.DeleteFunc(parts, func(key string, _ backend.Range) bool { return backedUp[key] == 0 })
	if len(parts) == 0 {
		return false
	}
	key := oneOf(s.chance, slices.Sorted(maps.Keys(parts))...)

	// No virtual time passes here, but a collection may run at the same moment.
	data, err := s.place.Get(ctx, key, backend.Range{})
	if err != nil {
		return false
	}
	s.mu.Lock()
	s.damaged = append(s.damaged, key)
	s.mu.Unlock()
	data[parts[key].Offset+int64(s.draw(int(parts[key].Size)))] ^= 1
	s.tracef("DAMAGE %s of %s", key, s.name)
	return s.place.Put(ctx, key, data) == nil
}

// explainsDamage reports whether an error names objects, and only those that the schedule damaged.
func (w *world) explainsDamage(err error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	keys := damage.Objects(err)
	isWhole := func(key string) bool { return !slices.Contains(w.damaged, key) }
	return len(keys) > 0 && !slices.ContainsFunc(keys, isWhole)
}
