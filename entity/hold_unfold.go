package entity

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// A program without collections knows of no pages. Where it sees whole states, in a scan and in its
// App.Migrate, this file shows it the rows of a backlog as items of the field Pending.

// scansOf returns what an app's scans pass through; nil if they show the pages, as collections need.
func scansOf[U any](l *listing) inside.ScanFilter {
	if len(l.collections) > 0 {
		return nil
	}
	return unfoldingScans[U]{}
}

type unfoldingScans[U any] struct{}

// Scan yields the entities with a backlog last, once all their pages are known. Those are keys of the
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
		case s.Rows != nil && hasStretch(s.Pending):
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

	// Damage to one queue hides no other.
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

func hasStretch(items []Pending) bool {
	return slices.ContainsFunc(items, func(p Pending) bool { return p.isStretch() })
}

// unfold moves all queued commands of an entity into its list.
func unfold(key string, s anyState, pages rows.Pages) error {
	var all []Pending
	_, err := pending.UseBacklog(key, s.Rows, pages, func(b pending.Backlog) error {
		for _, p := range s.Pending {
			if !p.isStretch() {
				all = append(all, p)
				continue
			}
			for command := range b.Commands(p.asRow()) {
				all = append(all, fromRow(command))
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("scan the queue of entity %.200q: %w", key, err)
	}
	s.Pending = all
	s.Rows = nil
	s.items().sort() // a timer may be due amid a stretch
	return nil
}

// pendingMigrator is an App.Migrate that returns only the field Pending.
type pendingMigrator func(state []byte) ([]Pending, error)

// migrateBacklog lets App.Migrate convert the name and the body of each queued command in a head or a page.
func (m *migration) migrateBacklog(stored []byte, migrate pendingMigrator) ([]byte, error) {
	return rows.Convert(stored, func(collection string, row []byte) ([]byte, error) {
		if collection != pending.BacklogName {
			return row, nil
		}
		command, err := pending.DecodeRow(row)
		if err != nil {
			return nil, err
		}
		converted := m.migrateAlone(fromRow(command), migrate)
		command.Name = converted.Name
		command.Body = converted.Body
		return pending.EncodeRow(command), nil
	})
}

// migrateAlone converts a command as the only item of an entity, since a page is migrated without its
// owner. That entity has the zero value of its kind, or else none.
//
// If the function fails on both, or drops the command, that stays as it is. The function may rightly
// refuse a state which no real entity has, and must not lose a command for that.
func (m *migration) migrateAlone(command Pending, migrate pendingMigrator) Pending {
	const emptyMap = 0xa0 // in CBOR
	zeroKind := map[string]cbor.RawMessage{}
	for stored, kind := range m.fields {
		if kind == kindIn(command.To) {
			zeroKind[stored] = cbor.RawMessage{emptyMap}
		}
	}

	for _, kinds := range []map[string]cbor.RawMessage{zeroKind, {}} {
		alone := rawState{Of: kinds, Pending: []Pending{command}, Format: codec.NewestFormat, Busy: true}
		data, _ := m.raw.Append(nil, &alone) // numbers, texts and bytes cannot fail
		items, _ := safely.Call("App.Migrate", migrate, data)

		// The function may also add items. The head has the command's number.
		if i := slices.IndexFunc(items, func(p Pending) bool { return bytes.Equal(p.Head, command.Head) }); i >= 0 {
			return items[i]
		}
	}
	return command
}
