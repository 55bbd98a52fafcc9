package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// Store is an open store that another process may run meanwhile.
type Store struct {
	Objects backend.Objects
	Ledger  *backend.Ledger
	Newest  *backend.Record
}

// Open finds the newest record of a store.
func Open(ctx context.Context, objects backend.Objects) (*Store, error) {
	ledger, newest, err := backend.OpenReader(ctx, objects)
	if err != nil {
		return nil, fmt.Errorf("read state: %w", err)
	}
	return &Store{Objects: objects, Ledger: ledger, Newest: newest}, nil
}

// Progress is told how much of a step is done. The total is 0 if it is not known. A nil Progress is told nothing.
type Progress func(step string, done, total int64)

func (p Progress) tell(step string, done, total int64) {
	if p != nil {
		p(step, done, total)
	}
}

// NewWriter returns the identity under which a tool writes records.
func NewWriter(tool string) vnode.Member {
	return vnode.Member{Instance: "sheaf-" + tool, Incarnation: uuid.Must(uuid.NewV7())}
}

// Moment names a sealed epoch by at most one of its fields. The zero Moment is the newest epoch.
type Moment struct {
	Pin   string
	Epoch vnode.Epoch
	Time  time.Time // the newest kept record that is not later
}

// At returns the retained or pinned record of a moment.
func (s *Store) At(ctx context.Context, m Moment) (*backend.Record, error) {
	if m.Pin != "" {
		p, found := s.Newest.PinNamed(m.Pin)
		if !found {
			return nil, fmt.Errorf("pin %q: %w: sheaf inspect lists the pins", m.Pin, backend.ErrNoPin)
		}
		return s.Ledger.Pinned(ctx, s.Newest, p)
	}
	if p, found := s.Newest.PinOf(m.Epoch); found {
		return s.Ledger.Pinned(ctx, s.Newest, p)
	}
	if m == (Moment{}) {
		return s.Newest, nil
	}
	var epochs []vnode.Epoch
	oldest := s.Newest
	for rec, err := range s.Ledger.Retained(ctx, s.Newest) {
		if errors.Is(err, backend.ErrCollected) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("look through the kept epochs: %w", err)
		}
		if !m.Time.IsZero() && !rec.Time.After(m.Time) {
			return rec, nil
		}
		if rec.Epoch < m.Epoch && oldest.Epoch == m.Epoch {
			break
		}
		epochs, oldest = append(epochs, rec.Epoch), rec
	}
	if m.Epoch != 0 && oldest.Epoch == m.Epoch { // its first record: later ones may have the types of the next program
		return oldest, nil
	}
	if m.Time.IsZero() {
		return nil, fmt.Errorf("epoch %d is neither retained nor pinned; these are: %v", m.Epoch, slices.Compact(epochs))
	}
	return nil, fmt.Errorf("the store keeps nothing from %s: its oldest record is of %s, with epoch %d; restore a backup, and set Config.PinEvery to keep more",
		m.Time.UTC().Format(time.RFC3339Nano), oldest.Time.UTC().Format(time.RFC3339Nano), oldest.Epoch)
}
