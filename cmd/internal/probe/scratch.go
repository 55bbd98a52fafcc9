package probe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/sheaf-go/sheaf/backend"
)

// removalTime bounds the removal of the scratch, which also follows an interrupt.
const removalTime = 2 * time.Minute

var errMemory = errors.New("a store in memory needs no probe: name a directory or a bucket")

// scratch is a new folder or prefix below the user's place. The probe opens no store above it, so it can
// reach nothing else.
type scratch struct {
	name  string
	place backend.Config // the user's
	dir   string         // the folder of the scratch; empty in a bucket
	store *backend.Store

	mu      sync.Mutex      // guards written
	written map[string]bool // the keys that may exist; the listings of a bad store would not show them
}

func openScratch(ctx context.Context, place backend.Config) (*scratch, error) {
	s := &scratch{name: "sheaf-probe-" + uuid.NewString(), place: place, written: map[string]bool{}}
	u, _ := backend.ParseURL(place.URL) // a path has none
	dir, isDir := place.LocalDir()
	switch {
	case isDir:
		// A missing folder is not made, since it may be a volume that is not mounted.
		s.dir = filepath.Join(dir, s.name)
		if err := os.Mkdir(s.dir, 0o700); err != nil {
			return nil, fmt.Errorf("the directory must exist, and you must be able to write there: %w", err)
		}
	case u.Driver() == "":
		return nil, errMemory
	}

	// Config.Open would refuse a store that ignores conditions, before the checks could say more.
	var err error
	if s.store, err = s.config("").OpenBeside(ctx); err != nil {
		return nil, errors.Join(err, s.removeFolder())
	}
	return s, nil
}

// config returns that of a store below the scratch. It has the user's credentials, and no other setting.
func (s *scratch) config(below string) backend.Config {
	if s.dir != "" {
		return backend.Disk(filepath.Join(s.dir, below))
	}
	u, _ := url.Parse(s.place.URL) // openScratch has parsed it
	c := backend.ObjectStore(u.JoinPath(s.name, below).String(), "probe")
	c.Storage = s.place.Storage
	return c
}

// objects returns an empty store for one check.
func (s *scratch) objects(name string) backend.Objects {
	return &part{s, s.store.Objects(), name + "/"}
}

// remove deletes the scratch, even if ctx has ended.
func (s *scratch) remove(ctx context.Context) (err error) {
	if s.dir == "" {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removalTime)
		defer cancel()
		err = s.removeObjects(ctx)
	}
	if err = errors.Join(err, s.store.Close(), s.removeFolder()); err != nil {
		return fmt.Errorf("remove what is left below %s yourself: %w", s.name, err)
	}
	return nil
}

func (s *scratch) removeFolder() error {
	if s.dir == "" {
		return nil
	}
	return os.RemoveAll(s.dir)
}

func (s *scratch) removeObjects(ctx context.Context) error {
	// The listing adds what the small app has written. It may fail where deletes still work.
	objects := s.store.Objects()
	errList := objects.List(ctx, "", func(key string, _ int64) bool {
		s.note(key)
		return true
	})
	var deletes errgroup.Group
	deletes.SetLimit(16)
	for _, key := range slices.Sorted(maps.Keys(s.written)) { // the checks have ended
		deletes.Go(func() error { return objects.Delete(ctx, key) })
	}
	return errors.Join(errList, deletes.Wait())
}

func (s *scratch) note(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written[key] = true
}

// part is the objects of a scratch below a prefix.
type part struct {
	scratch *scratch
	all     backend.Objects
	prefix  string
}

func (p *part) Create(ctx context.Context, key string, data []byte) error {
	p.scratch.note(p.prefix + key)
	return p.all.Create(ctx, p.prefix+key, data)
}

func (p *part) Put(ctx context.Context, key string, data []byte) error {
	p.scratch.note(p.prefix + key)
	return p.all.Put(ctx, p.prefix+key, data)
}

func (p *part) Get(ctx context.Context, key string, r backend.Range) ([]byte, error) {
	return p.all.Get(ctx, p.prefix+key, r)
}

func (p *part) Delete(ctx context.Context, key string) error { return p.all.Delete(ctx, p.prefix+key) }

func (p *part) List(ctx context.Context, prefix string, yield func(key string, size int64) bool) error {
	return p.all.List(ctx, p.prefix+prefix, func(key string, size int64) bool {
		return yield(strings.TrimPrefix(key, p.prefix), size)
	})
}
