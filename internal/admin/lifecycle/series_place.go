package lifecycle

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// A location takes either the backups of a [Series], or those of [Backup]. Each deletes what it does
// not know, so they would damage each other. The notice says which it is, since only one writer can
// create that. Its first line is the same for both, so every release restores from either.

func seriesNotice() []byte { return layout.NewNotice(isBackup + "\nwritten continuously") }

// isSeries reports whether a location is that of a series.
func isSeries(ctx context.Context, archive backend.Objects) (bool, error) {
	notice, err := archive.Get(ctx, layout.Notice, backend.Range{})
	if errors.Is(err, backend.ErrNotFound) {
		return false, nil
	}
	return bytes.Equal(notice, seriesNotice()), err
}

func mustNotBeSeries(ctx context.Context, archive backend.Objects) error {
	if is, err := isSeries(ctx, archive); !is {
		return err
	}
	return fmt.Errorf("%w: it holds the continuous backup of a program: name another location", ErrOccupied)
}

// NewestOfSeries returns the newest point of a series; nil if there is none yet. It only reads. If the
// location holds anything else, the error is [ErrOccupied].
func NewestOfSeries(ctx context.Context, archive backend.Objects) (*Point, error) {
	is, err := isSeries(ctx, archive)
	if err != nil {
		return nil, err
	}
	if !is {
		return nil, mustSuitSeries(ctx, archive)
	}
	p, err := findPoint(ctx, archive, RestoreOptions{})
	if errors.Is(err, ErrNoBackup) {
		return nil, nil
	}
	return p, err
}

// MarkSeries makes an empty location that of a series, unless it is one.
func MarkSeries(ctx context.Context, archive backend.Objects) error {
	if is, err := isSeries(ctx, archive); is || err != nil {
		return err
	}
	if err := mustSuitSeries(ctx, archive); err != nil {
		return err
	}
	return closePlace(ctx, archive, seriesNotice())
}

// mustSuitSeries refuses a location that holds something. That includes somebody's own folder data,
// whose files a series would take for leftovers.
func mustSuitSeries(ctx context.Context, archive backend.Objects) error {
	for _, prefix := range []string{pointPrefix, layout.Ledger, layout.Segment, layout.Parcel, dataPrefix} {
		found := ""
		err := archive.List(ctx, prefix, func(key string, _ int64) bool {
			found = key
			return false
		})
		if err != nil {
			return err
		}
		if found != "" {
			return fmt.Errorf("%w: it holds %s, and is no continuous backup: name a new directory or prefix",
				ErrOccupied, found)
		}
	}
	return nil
}
