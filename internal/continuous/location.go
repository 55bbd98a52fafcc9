package continuous

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

// Location returns the place that the setting state.backup names.
func Location(state backend.Config) backend.Config {
	if !strings.Contains(state.Backup, "://") {
		return backend.Local(state.Backup)
	}
	place := backend.ObjectStore(state.Backup, "backup")
	place.Storage = state.Storage
	return place
}

// mustBeApart refuses a location that overlaps its store. It would be lost with the store, or would
// take the store's files for its own leftovers.
func mustBeApart(state backend.Config) error {
	place := Location(state)
	if !lifecycle.Within(place, state) && !lifecycle.Within(state, place) {
		return nil
	}
	return &backend.ConfigError{
		Key: "state.backup", Value: strconv.Quote(state.Backup),
		Problem: fmt.Sprintf("overlaps state.path = %q", state.Path),
		Remedy:  "name a bucket, or a directory on another disk",
	}
}

// location is where the points go.
type location struct {
	place  backend.Config
	hooked backend.Objects // a test's, in place of those of the place; else nil
}

func (l location) name() string { return lifecycle.NameOf(l.place) }

// open returns the objects of the location, and the function that releases them. With
// [lifecycle.Creating], it locks a directory. An error of closing is of no use to anybody, since each
// write was durable when it returned.
func (l location) open(ctx context.Context, access lifecycle.Access) (backend.Objects, func(), error) {
	if l.hooked != nil {
		return l.hooked, func() {}, nil
	}
	opened, err := lifecycle.OpenPlace(ctx, l.place, access)
	if err != nil {
		return nil, nil, err
	}
	return opened.Objects(), func() { _ = opened.Close() }, nil
}

// newest returns the newest point; nil if there is none. It changes nothing.
func (l location) newest(ctx context.Context) (*lifecycle.Point, error) {
	archive, release, err := l.open(ctx, lifecycle.Rehearsing)
	if err != nil {
		return nil, err
	}
	defer release()
	return lifecycle.NewestOfSeries(ctx, archive)
}
