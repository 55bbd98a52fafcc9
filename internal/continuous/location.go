package continuous

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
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

// mustNotBeMistyped refuses a URL that lacks a colon or a slash. It would name a directory beside the
// program, and the backup would look healthy until that disk is lost.
func mustNotBeMistyped(place string) error {
	for _, scheme := range []string{"s3", "gs", "azblob", "file"} {
		rest, begins := strings.CutPrefix(strings.ToLower(place), scheme)
		likeURL := begins && (strings.HasPrefix(rest, ":") || strings.HasPrefix(rest, "//"))
		if likeURL && !strings.HasPrefix(rest, "://") {
			return &backend.ConfigError{ // without the value, which may hold a secret
				Key:     "state.backup",
				Problem: "looks like a mistyped URL",
				Remedy:  "begin it with " + scheme + "://, or a directory with ./",
			}
		}
	}
	return nil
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
	hooked func() backend.Objects // opens a test's objects instead of the place; else nil
}

func (l location) name() string { return lifecycle.NameOf(l.place) }

// locks reports whether the writer holds a lock of the location, so that no other can come.
func (l location) locks() bool {
	_, onDisk := l.place.LocalDir()
	return onDisk && l.hooked == nil
}

// open returns the objects of the location, and the function that releases them. With
// [lifecycle.Creating], it locks a directory. An error of closing is of no use to anybody, since each
// write was durable when it returned.
func (l location) open(ctx context.Context, access lifecycle.Access) (backend.Objects, func(), error) {
	if l.hooked != nil {
		return l.hooked(), func() {}, nil
	}
	opened, err := lifecycle.OpenPlace(ctx, l.place, access)
	if err != nil {
		return nil, nil, err
	}
	return opened.Objects(), func() { _ = opened.Close() }, nil
}

// mustNotBeGone refuses to make a directory again in which a store has had points. Its disk is probably
// not mounted. A new one would be on the disk below, often the store's own, and would look healthy.
func (l location) mustNotBeGone(ctx context.Context, store backend.Objects) error {
	dir, onDisk := l.place.LocalDir()
	if !onDisk || l.hooked != nil {
		return nil
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return nil // opening it shows any other error
	}
	if had, err := lifecycle.HadPoints(ctx, store, l.name()); !had {
		return err
	}
	return errors.New("the directory is gone: mount its disk, or make the directory to begin a new backup")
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
