package sidecar

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// Location describes the backups of a store in one directory or URL.
type Location struct {
	ID string `json:"id"` // a checksum of its name, which may hold a secret; empty for the location that the store was restored from

	// The newest backup. Its number is 0 while the first one is being made.
	Number uint64      `json:"backup"`
	Epoch  vnode.Epoch `json:"epoch"`
	Time   time.Time   `json:"time"` // of its state

	// Lowest has the lowest cut of each feed among the backups, by the feed's log. A log that it lacks has the cut 0.
	Lowest map[string]uint64 `json:"lowest_cuts,omitempty"`
}

// maxLocations bounds the sidecar object. The locations that were used longest ago go first.
const maxLocations = 8

// Backups returns where a store has backups, the location that was used last at the end.
func Backups(ctx context.Context, store backend.Objects) ([]Location, error) {
	all, err := Read[[]Location](ctx, store, layout.Backups)
	if err != nil {
		return nil, fmt.Errorf("read the note on the backups: %w", err)
	}
	return all, nil
}

// BackedUp records a location. Once it has a backup, the one that the store was restored from is forgotten.
func BackedUp(ctx context.Context, store backend.Objects, l Location) error {
	all, err := Backups(ctx, store)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(old Location) bool { return old.ID == l.ID || old.ID == "" && l.Number > 0 })
	if err := Write(ctx, store, layout.Backups, append(all[max(0, len(all)+1-maxLocations):], l)); err != nil {
		return fmt.Errorf("write the note on the backups: %w", err)
	}
	return nil
}
