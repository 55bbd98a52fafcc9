package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/damage"
)

// Mending is safe beside a running program because objects never change: a backup's copy is the
// object, or it is not written. The records of the store say which of the two it is.

// ErrNotInBackup says that no backup has a whole copy of a damaged object.
var ErrNotInBackup = errors.New("no backup there has it whole")

// MendOptions are those of [Store.Mend]. The zero value looks for damage in all of the store.
type MendOptions struct {
	Object   string // the key of the only object to look at
	DryRun   bool
	Progress Progress
}

// Mended is an object that was copied from a backup.
type Mended struct {
	Object string `json:"object"`
	Backup uint64 `json:"backup"`
	Bytes  int64  `json:"bytes"`
}

// Mend replaces the damaged and missing objects of a store by their copies in backups. It returns
// what it has mended, also beside an error for the rest.
func (s *Store) Mend(ctx context.Context, archive backend.Objects, options MendOptions) ([]Mended, error) {
	points, unread := Points(ctx, archive) // a damaged point does not keep another from being used
	if len(points) == 0 {
		missing := fmt.Errorf("%w: name the directory or URL that sheaf backup wrote to", ErrNoBackup)
		return nil, errors.Join(missing, unread)
	}
	m := &mender{MendOptions: options, store: *s, archive: archive, points: points}
	if options.DryRun {
		var err error
		if m.store, err = rehearsalOf(ctx, s); err != nil {
			return nil, err
		}
	}

	// A damaged record hides the records before it, so each round may find more.
	for {
		before := len(m.mended)
		err := m.round(ctx)
		if len(m.mended) == before {
			return m.mended, err
		}
	}
}

// rehearsalOf returns a view of a store that keeps all changes to itself.
func rehearsalOf(ctx context.Context, s *Store) (Store, error) {
	view, err := Open(ctx, backend.DryRun(s.Objects))
	if err != nil {
		return Store{}, err
	}
	return *view, nil
}

// mender is one run of [Store.Mend].
type mender struct {
	MendOptions
	store   Store
	archive backend.Objects
	points  []*Point
	mended  []Mended
}

// round mends the damage that can be seen, and returns the faults that stay.
func (m *mender) round(ctx context.Context) error {
	newest, err := m.store.Ledger.Newest(ctx, m.store.Newest)
	if err != nil {
		return err
	}
	m.store.Newest = newest

	// Find what is damaged.
	m.Progress.tell("verify", 0, 0)
	faults := m.check(ctx)
	damaged := damage.Objects(faults)
	if len(damaged) == 0 {
		return faults
	}
	claims, err := m.store.claims(ctx, damaged)
	if err != nil {
		return err
	}

	// Copy each object. One that is damaged again after its copy is a fault of the store.
	var left []error
	for i, key := range damaged {
		m.Progress.tell("copy", int64(i), int64(len(damaged)))
		if slices.ContainsFunc(m.mended, func(done Mended) bool { return done.Object == key }) {
			left = append(left, fmt.Errorf("object %s is not whole after it was copied", key))
			continue
		}
		if err := m.copy(ctx, claims[key]); err != nil {
			left = append(left, fmt.Errorf("mend object %s: %w", key, err))
		}
	}
	return errors.Join(faults, errors.Join(left...))
}

// check returns the faults of the store, or of the one object that the options name.
func (m *mender) check(ctx context.Context) error {
	if m.Object == "" {
		_, faults := m.store.Verify(ctx)
		return faults
	}
	claims, err := m.store.claims(ctx, []string{m.Object})
	if err != nil {
		return err
	}
	if !claims[m.Object].named() {
		return fmt.Errorf("the store needs no object %q: give the name that the status "+
			"or sheaf verify prints, or leave it out", m.Object)
	}
	return claims[m.Object].check(ctx, m.store.Objects)
}

// copy writes the first copy of an object that meets its claim, from the newest backup down.
func (m *mender) copy(ctx context.Context, c *claim) error {
	if !c.named() {
		return ErrNotInBackup
	}
	tried := map[string]bool{} // backups share their pieces
	for _, p := range slices.Backward(m.points) {
		piece := p.pieceKey(c.key, 0)
		if p.Objects[c.key] == 0 || tried[piece] {
			continue
		}
		tried[piece] = true

		// Check the very bytes that are to be written.
		data, err := pointView{m.archive, p}.Get(ctx, c.key, backend.Range{})
		if err == nil {
			err = c.checkBytes(ctx, m.store.Objects, data)
		}
		if isBadCopy(err) {
			continue
		}
		if err == nil {
			err = m.store.Objects.Put(ctx, c.key, data)
		}
		if err != nil {
			return err
		}
		m.mended = append(m.mended, Mended{Object: c.key, Backup: p.Number, Bytes: int64(len(data))})
		return nil
	}
	return ErrNotInBackup
}

// isBadCopy reports whether a backup's copy is incomplete, damaged, or another object.
func isBadCopy(err error) bool {
	return damage.Is(err) || errors.Is(err, backend.ErrNotFound) || errors.Is(err, io.ErrUnexpectedEOF)
}
