package entity

import (
	"cmp"
	"fmt"

	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// A program without collections knows of no pages. Where it sees whole states, in a scan, this file
// brings the rows of pending work into the field Pending.

// scansOf returns what an app's scans pass through; nil if they show the pages, as collections need.
func scansOf[U any](l *listing) inside.ScanFilter {
	if len(l.collections) > 0 {
		return nil
	}
	return unfoldingScans[U]{}
}

type unfoldingScans[U any] struct{}

// Scan yields the entities with such rows last, once all their pages are known. Those are keys of the
// same vnode, so the scan has read them at the same moment.
func (unfoldingScans[U]) Scan(scan func(yield any) error, programs any) error {
	yield := programs.(func(string, State[U]) bool) //nolint:forcetypeassert // that of sheaf.Scan
	pages := rows.PageMap{}
	owners := map[string]State[U]{}
	var ownerKeys []string // in the order of the scan
	goesOn := true
	err := scan(func(key string, s State[U]) bool {
		switch {
		case s.Rows != nil && rows.IsPage(key):
			pages[key] = *s.Rows
		case s.Rows != nil && work.Of(s.Pending).HasRows():
			owners[key] = s
			ownerKeys = append(ownerKeys, key)
		default:
			goesOn = yield(key, s)
		}
		return goesOn
	})
	if err != nil || !goesOn {
		return err
	}

	// Damage to one entity hides no other.
	for _, key := range ownerKeys {
		s := owners[key]
		damage := unfold(key, erase(&s), pages)
		if damage == nil && !yield(key, s) {
			break
		}
		err = cmp.Or(err, damage)
	}
	return err
}

// unfold moves all that is pending in an entity into its state.
func unfold(key string, s anyState, pages rows.Pages) error {
	desk := work.Open(key, &s.Pending, work.Storage{Head: &s.Rows, Pager: noVnode{pages: pages}})
	if err := desk.Unfold(); err != nil {
		return fmt.Errorf("scan the pending work of entity %.200q: %w", key, err)
	}
	s.Rows = nil
	return nil
}
