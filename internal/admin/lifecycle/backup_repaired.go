package lifecycle

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// IsInheritedBy reports whether a store is that of the point, or has taken its place: by restores, rewrites, or
// the repair of a lost end. A fork or an adopted copy has not, although it may have the point's record.
func (p *Point) IsInheritedBy(ctx context.Context, objects backend.Objects, store ledger.Identity) (bool, error) {
	if p.Store == store.Store || store.Continues(p.Store) {
		return true, nil
	}
	return repairedSince(ctx, objects, store, p)
}

// repairedSince reports whether a store comes from that of a backup by way of adoptions that
// accepted a lost end, and has lost no record that the backup has.
func repairedSince(ctx context.Context, objects backend.Objects, store ledger.Identity, last *Point) (bool, error) {
	id, parent := store.Store, store.Parent
	repaired := false
	for range maxParents {
		if parent == nil || parent.URL == "" { // an adoption leaves no name in the record
			var err error
			if parent, err = parentBeforeRepair(ctx, objects, id); err != nil || parent == nil {
				return false, err
			}
			repaired = true
		}
		if parent.URL == last.Store.URN() {
			return repaired && parent.Seq >= last.Last, nil
		}
		id, _ = uuid.Parse(parent.URL) // a damaged id has no sidecar object
		parent = parent.Parent
	}
	return false, nil
}

// parentBeforeRepair returns the store whose repair has made the one with an id; nil if there is
// none, or if the sidecar object is damaged.
func parentBeforeRepair(ctx context.Context, objects backend.Objects, id uuid.UUID) (*ledger.Parent, error) {
	text, err := objects.Get(ctx, layout.Repair+id.String(), backend.Range{})
	if err != nil && !errors.Is(err, backend.ErrNotFound) {
		return nil, err
	}
	if parent := new(ledger.Parent); json.Unmarshal(text, parent) == nil {
		return parent, nil
	}
	return nil, nil
}
