// Package folder says where the files of SQLite mirrors lie by default, and which of them are in use. It imports no
// database, since erasing removes idle mirrors also in a program that has none any more.
//
// A folder has numbered mirrors. Each process takes the first that is not locked, so a successor finds the file of its
// predecessor, and two processes that overlap have one each.
package folder

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"
	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/backend"
)

// Of returns the folder of an app's mirrors; empty if its store is in memory. It asks for the default directory of
// caches only if it needs that.
func Of(c backend.Config, app string, caches func() string) string {
	if c.Backend == backend.KindLocal {
		return filepath.Join(c.Path, "mirror")
	}
	if c.Backend != backend.KindObjectStore || strings.HasPrefix(c.URL, "mem:") {
		return ""
	}
	store := xxh3.HashString(fmt.Sprintf("%q %q %q", c.URL, c.Cluster.WithDefaults().Name, app))
	return filepath.Join(cmp.Or(c.CacheDir, caches()), fmt.Sprintf("sheaf-mirror-%x", store))
}

// File is the file of a mirror, for which this process has the lock.
type File struct {
	path string
	lock *flock.Flock
}

// ErrLocked says that another process, or another mirror of this one, uses a file.
var ErrLocked = errors.New("another mirror uses the file")

const (
	extension  = ".db"
	lockSuffix = "-lock"
)

// Lock takes the file at a path, which need not exist.
func Lock(path string) (*File, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}

	// The lock's file is never removed, or two processes could each lock their own.
	lock := flock.New(path + lockSuffix)
	isMine, err := lock.TryLock()
	if err != nil {
		return nil, err
	}
	if !isMine {
		return nil, fmt.Errorf("%w %s: give each member its own, or take the default", ErrLocked, path)
	}
	return &File{path: path, lock: lock}, nil
}

// Claim takes the first idle mirror of a folder.
func Claim(dir string) (*File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	for n := 0; ; n++ {
		f, err := Lock(filepath.Join(dir, fmt.Sprint(n, extension)))
		if !errors.Is(err, ErrLocked) {
			return f, err
		}
	}
}

// Path returns an absolute one.
func (f *File) Path() string { return f.path }

// Remove deletes the database. Its log goes first, since SQLite would apply that to the next one.
func (f *File) Remove() error {
	for _, suffix := range []string{"-wal", "-shm", "-journal", ""} {
		if err := os.Remove(f.path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Unlock ends the use of the file.
func (f *File) Unlock() error { return f.lock.Close() }

// RemoveIdle deletes the mirrors of a folder that no process uses. They may have what the store has erased.
func RemoveIdle(dir string) error {
	if dir == "" {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), extension) {
			err = errors.Join(err, removeIfIdle(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

func removeIfIdle(path string) error {
	f, err := Lock(path)
	if errors.Is(err, ErrLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Remove(), f.Unlock())
}
