//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	stored "github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// sizedStore is a store on a disk of a fixed size.
type sizedStore struct {
	backend.Objects
	size   int64
	silent bool // it does not tell its free room
}

func (s *sizedStore) used() (n int64) {
	_ = s.List(context.Background(), "", func(_ string, size int64) bool { n += size; return true })
	return n
}

func (s *sizedStore) FreeRoom() (int64, bool) { return s.size - s.used(), !s.silent }

func (s *sizedStore) Create(ctx context.Context, key string, data []byte) error {
	if s.used()+int64(len(data)) > s.size {
		return backend.ErrFull
	}
	return s.Objects.Create(ctx, key, data)
}

func (s *sizedStore) within(ctx context.Context) context.Context {
	return storehook.With(ctx, func(backend.Objects) backend.Objects { return s })
}

// The files would fit, but epochs would not fit beside them.
func TestJournalDoesNotTakeTheLastRoom(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		disk := &sizedStore{Objects: m.objects, size: 2500_000}
		in := valueOf(sheaf.Open(disk.within(m.context()), m.cfg, answering()))(t)
		wantAnswer(t, producer(t, in, "p"), event{Key: "a", Add: 1}, 1)
		wantError(t, "the warning", problem(t, in, stored.Writing), backend.ErrFull)
		if _, err := m.disk.Mount(nil).Open("0", false); err == nil {
			t.Error("the journal has a file")
		}
		closeAll(t, in)
	})
}

// noise returns bytes that do not compress.
func noise(size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}

// noisy is an app whose event is the size of its key's state. Version 2 gives each state a size.
func noisy(version, migrated int) bytesApp {
	app := bytesApp{
		Name: "noisy", Version: version, KeyOf: func(e event) string { return e.Key },
		Update: func(_ *sheaf.Turn, state *[]byte, e event) error { *state = noise(int(e.Add)); return nil },
	}
	if version == 2 {
		app.Migrations = []sheaf.Migration{sheaf.MigrateFrom(1, func([]byte) []byte { return noise(migrated) })}
	}
	return app
}

func TestMigrationThatCannotFitIsRefused(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	const keys, each = 100, 20_000
	for name, c := range map[string]struct {
		free            int64
		migrated        int
		silent, refused bool
	}{
		"no room for a copy":       {free: 1500_000, migrated: each, refused: true},
		"the disk does not say so": {free: 1500_000, migrated: each, refused: true, silent: true},
		"the states grow":          {free: 5000_000, migrated: 3 * each, refused: true},
		"the states shrink":        {free: 1500_000, migrated: each / 4},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				disk := &sizedStore{Objects: s.objects, size: 1 << 30, silent: c.silent}
				ctx, cancel := context.WithTimeout(disk.within(t.Context()), time.Minute)
				defer cancel()
				in := valueOf(sheaf.Open(ctx, small(), noisy(1, 0)))(t)
				p := valueOf(in.Producer(ctx, "p"))(t)
				for i := range keys {
					valueOf(p.Send(ctx, event{Key: fmt.Sprint(i), Add: each}))(t)
				}
				valueOf(0, in.Close(ctx))(t)
				disk.size = disk.used() + c.free

				want := c.migrated
				in, err := sheaf.Open(ctx, small(), noisy(2, c.migrated))
				if c.refused {
					if wantError(t, "the release", err, backend.ErrFull); err == nil {
						_ = in.Close(ctx)
						return
					}
					if !strings.Contains(err.Error(), "version 1 can still run") {
						t.Errorf("got %v, want the way back", err)
					}
					want = each
					in, err = sheaf.Open(ctx, small(), noisy(1, 0))
				}
				valueOf(0, err)(t)
				valueOf(sheaf.Ask[sheaf.Ignored](ctx, in, event{Key: "small", Add: 1}))(t)
				if state, _, err := in.Get(ctx, "7"); len(state) != want {
					t.Errorf("got a state of %d bytes (%v), want %d", len(state), err, want)
				}
				valueOf(0, in.Close(ctx))(t)
			})
		})
	}
}

// The disk holds two copies of the state, and the savepoint of the release before has one. It does not tell
// its free room, so that savepoint goes only after a write of the migration has failed.
func TestMigrationGetsTheRoomOfEarlierSavepoints(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	const keys, each = 100, 20_000
	bubble(t, func(t *testing.T, s *store) {
		disk := &sizedStore{Objects: s.objects, size: 1 << 30, silent: true}
		ctx, cancel := context.WithTimeout(disk.within(t.Context()), patience)
		defer cancel()
		cfg := small()
		cfg.Retain = 2
		for _, version := range []int{1, 2} {
			in := valueOf(sheaf.Open(ctx, cfg, noisy(version, each)))(t)
			for i := range keys {
				size := int64(1)
				if version == 1 {
					size = each
				}
				valueOf(sheaf.Ask[sheaf.Ignored](ctx, in, event{Key: fmt.Sprint(version, i), Add: size}))(t)
			}
			quiet(time.Minute)
			valueOf(0, in.Close(ctx))(t)
		}
		s.wantPins("before-version-2")
		disk.size = disk.used() + keys*each/2

		app := noisy(3, 0)
		app.Migrations = []sheaf.Migration{sheaf.MigrateFrom(2, func(old []byte) []byte { return noise(len(old)) })}
		in := valueOf(sheaf.Open(ctx, cfg, app))(t)
		valueOf(sheaf.Ask[sheaf.Ignored](ctx, in, event{Key: "small", Add: 1}))(t)
		valueOf(0, in.Close(ctx))(t)
	})
}
