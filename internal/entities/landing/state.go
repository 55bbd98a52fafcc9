package landing

import (
	"bytes"
	"context"
	"fmt"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// This file shows the landing of one entity. It follows visit.land of package entity, for the state and the rows. The
// draft stays among the pending work, marked as committed, since its timers, calls and messages have yet to leave.

// The fields of an entity's state.
const (
	valueField   = "Of"
	pendingField = "Pending"
)

// noKind is the encoded value of an entity that is deleted: a struct without fields.
const noKind = "\xa0"

// HasDraft reports whether the encoded state of an entity has one. It decodes nothing.
func HasDraft(state []byte) bool {
	return bytes.Contains(state, []byte(pendingField)) && // far quicker than a walk through the fields
		work.HasDraftsIn(codec.BytesIn(codec.FieldAt(state, pendingField)))
}

// State returns the encoded state of an entity as the epoch shows it. It changes the entity's pages to match. Without
// any map of those, it leaves the rows as they are stored.
func (e *Epoch) State(ctx context.Context, key string, state []byte, pages rows.PageMap) ([]byte, error) {
	p, err := scan.PendingIn(key, state)
	if err != nil {
		return nil, err
	}
	d, err := e.committedIn(ctx, key, work.Of(p))
	if d == nil {
		return state, err
	}
	flat, _ := p.AppendFlat(nil)
	state = codec.WithField(state, pendingField, codec.OfBytes(flat))

	switch top := work.Top(d.Layers); {
	case top.Deletes:
		state = codec.WithField(state, valueField, []byte(noKind))
	case top.State != nil:
		state = codec.WithField(state, valueField, codec.FieldAt(top.State, valueField))
	}
	if pages == nil {
		return state, nil
	}

	head, err := landRows(key, codec.RowsIn(state), pages, d.Layers)
	if err != nil {
		return nil, fmt.Errorf("show the rows of the draft in %.200q: %w", key, err)
	}
	return codec.WithField(state, codec.RowsField, codec.OfBytes(head)), nil
}

// Counts reports whether the encoded state of an entity has a draft that the epoch shows.
func (e *Epoch) Counts(ctx context.Context, key string, state []byte) (bool, error) {
	p, err := scan.PendingIn(key, state)
	if err != nil {
		return false, err
	}
	d, err := e.committedIn(ctx, key, work.Of(p))
	return d != nil, err
}

// committedIn returns the draft of an entity that counts, or nil. It does to that what the arrival of its Land will.
func (e *Epoch) committedIn(ctx context.Context, key string, w *work.Work) (*work.Draft, error) {
	// Only drafts that have changed nothing share an entity.
	if !w.HasDrafts() || len(w.Drafts()[0].Layers) == 0 {
		return nil, nil
	}
	d := &w.Drafts()[0]
	if d.IsCommitted {
		return d, nil
	}

	if err := e.readLands(ctx); err != nil {
		return nil, err
	}
	land, isInFlight := e.lands[draftName{key, d.Transaction.Try}]
	if !isInFlight {
		return nil, nil
	}
	d.Layers = d.LayersWithout(land.Dead)
	d.IsCommitted = true
	return d, nil
}

// landRows makes the changes of some layers in the pages of an entity, and returns its new head.
func landRows(key string, head []byte, pages rows.PageMap, layers []work.Layer) (_ []byte, err error) {
	defer safely.Recover("an edit of its collections", &err) // as at a damaged page

	var stored *[]byte
	if head != nil {
		stored = &head
	}
	edit := rows.Begin(key, stored, pages)
	for _, l := range layers {
		for i := range l.Rows {
			edit.Apply(&l.Rows[i])
		}
	}
	for _, tree := range edit.Trees {
		if work.Top(layers).Deletes && !work.IsOwnTree(tree.Root.Collection()) {
			edit.Drop(tree)
		}
	}
	if stored = edit.Commit(); stored == nil {
		return nil, nil
	}
	return *stored, nil
}
