package journal

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/gofrs/flock"
)

// This file fences the journal. A file lock is not enough: on some mounts two processes both get
// it, and a person may delete its file. So a writer needs a token, which is a folder with a random
// name inside that of the journal.
//
//	new writer:  make its token ─▶ remove all others ─▶ read the files ─▶ replace them by copies
//	old writer:  write a frame ──▶ sync ──────────────▶ check its token ─▶ answer
//
// If the old writer's check succeeds, its frame was written before the new one began to read. If it
// fails, the old writer gives no answer. It may have been suspended anywhere, so two more rules keep
// it from doing harm when it wakes:
//
//   - It writes only to files that it has made itself. The new writer has put others in their place.
//   - It adds and removes files only by renaming them out of its token, or into it. That fails once
//     the token is gone.
//
// Of two processes that take a token at once, at least one finds the other's, since each lists the
// folder after it has made its own.

// Token is the right to write a journal. Only one is valid at a time, and it never becomes valid
// again. While it is open, [Disk.Held] is true.
type Token interface {
	// Check returns an error unless the token is valid. It costs one system call.
	Check() error
	// Stage makes an empty file that no reader sees yet.
	Stage(name string) (File, error)
	// Install puts a staged file in the place of the journal's. Its name is durable when it returns.
	Install(name string) error
	// Discard removes the staged files.
	Discard()
	// Remove removes the files of the journal, if the token is valid.
	Remove() error
	// Close gives the token up, and removes a folder that has no journal.
	Close() error
}

// ErrRevoked is the error of a [Token] that is no longer valid.
var ErrRevoked = errors.New("the folder journal was emptied, or another process has opened the store")

const tokenPrefix = "writer-"

// folderToken is the token of a [directory].
type folderToken struct {
	journal directory
	own     directory
	lock    *flock.Flock
}

// TakeToken implements [Disk].
func (d directory) TakeToken() (Token, error) {
	if err := os.Mkdir(string(d), 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	name := tokenPrefix + rand.Text()
	t := &folderToken{
		journal: d,
		own:     directory(d.path(name)),
		lock:    flock.New(d.path(lockName), flock.SetPermissions(0o666)),
	}

	// The token needs no sync. It only concerns processes that run, and a loss of power ends them.
	if err := os.Mkdir(string(t.own), 0o777); err != nil {
		return nil, err
	}
	if err := d.revokeAllBut(name); err != nil {
		return nil, errors.Join(err, t.Close())
	}

	// The old writer may still hold the lock on the old file. On a new one, Lock waits only for a
	// look of Held. It is not the lock of the store, which such a look would keep from a start.
	_ = os.Remove(t.lock.Path())
	if err := t.lock.Lock(); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// Revoke implements [Disk].
func (d directory) Revoke() error { return d.revokeAllBut("") }

func (d directory) revokeAllBut(own string) error {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), tokenPrefix) && e.Name() != own {
			err = errors.Join(err, os.RemoveAll(d.path(e.Name())))
		}
	}
	return err
}

// Check goes by the path, so it also fails if a folder above the token was moved or deleted.
func (t *folderToken) Check() error {
	_, err := os.Lstat(string(t.own))
	if errors.Is(err, fs.ErrNotExist) {
		return ErrRevoked
	}
	return err
}

func (t *folderToken) Stage(name string) (File, error) {
	f, err := os.Create(t.own.path(name))
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (t *folderToken) Install(name string) error {
	if err := rename(t.own.path(name), t.journal.path(name)); err != nil {
		return err
	}

	// The folder of the journal may be new too.
	return errors.Join(syncNames(string(t.journal)), syncNames(filepath.Dir(string(t.journal))))
}

func (t *folderToken) Discard() {
	for _, name := range fileNames() {
		_ = os.Remove(t.own.path(name)) // else it goes with the token
	}
}

func (t *folderToken) Remove() error {
	defer t.Discard()
	for _, name := range fileNames() {
		err := rename(t.journal.path(name), t.own.path(name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return t.Check() // it tells a missing token from a missing file
}

func (t *folderToken) Close() error {
	valid := t.Check() == nil
	err := t.lock.Close()
	_ = os.RemoveAll(string(t.own)) // else the next writer removes it
	if valid && !hasFiles(t.journal) {
		_ = t.journal.removeFolder() // it may hold the files of others
	}
	return err
}

// rename waits for readers on Windows, which refuses to rename or replace an open file.
func rename(from, to string) error {
	const tries, pause = 100, 20 * time.Millisecond
	err := os.Rename(from, to)
	for try := 1; runtime.GOOS == "windows" && try < tries; try++ {
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			break
		}
		<-time.After(pause)
		err = os.Rename(from, to)
	}
	return err
}
