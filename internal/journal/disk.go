package journal

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gofrs/flock"
)

// Disk is the directory of a journal.
type Disk interface {
	// Open opens a file. If there is none, the error is [fs.ErrNotExist].
	Open(name string, write bool) (File, error)
	// TakeToken makes the directory if there is none, and revokes the tokens of all earlier writers.
	TakeToken() (Token, error)
	// Revoke revokes every token.
	Revoke() error
	// Remove revokes every token, and removes the directory.
	Remove() error
	// Held reports whether a program that runs has a token. It relies on file locks.
	Held() bool
}

// File is a file of a journal.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Truncate(size int64) error
	// Sync makes the bytes and the size durable.
	Sync() error
}

// lastWriter is a [File] that has its own way to do [writeLast].
type lastWriter interface {
	writeLast(frame []byte, at int64) error
}

// writeLast makes a frame durable behind which nothing is needed. It may clear the rest of the page.
func writeLast(f File, frame []byte, at int64) error {
	if w, is := f.(lastWriter); is {
		return w.writeLast(frame, at)
	}
	return writeAt(f, frame, at)
}

// folder is the name of a journal's directory in that of its store.
const folder = "journal"

// lockName is the file whose lock tells readers that a program runs.
const lockName = "lock"

func fileNames() [2]string { return [...]string{"0", "1"} }

// Beside returns the disk of the journal of the store in a directory.
func Beside(store string) Disk { return directory(filepath.Join(store, folder)) }

type directory string

func (d directory) path(name string) string { return filepath.Join(string(d), name) }

func (d directory) Open(name string, write bool) (File, error) {
	flag := os.O_RDONLY
	if write {
		flag = os.O_RDWR
	}
	f, err := os.OpenFile(d.path(name), flag, 0)
	if err != nil {
		return nil, err
	}
	if write {
		return forFrames(osFile{f}), nil
	}
	return osFile{f}, nil
}

// syncNames makes the names in a directory durable. On Windows the sync of a file has done that.
func syncNames(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (d directory) Remove() error {
	return errors.Join(d.Revoke(), os.Remove(d.path("0")), os.Remove(d.path("1")), d.removeFolder())
}

// removeFolder leaves the files of others alone, and a link that stands for the directory.
func (d directory) removeFolder() error {
	err := os.Remove(d.path(lockName))
	if info, unseen := os.Lstat(string(d)); unseen != nil || info.Mode().Type() != fs.ModeDir {
		return errors.Join(err, unseen)
	}
	return errors.Join(err, os.Remove(string(d)))
}

func (d directory) Held() bool {
	lock := flock.New(d.path(lockName), flock.SetFlag(os.O_RDONLY))
	defer lock.Close() //nolint:errcheck // nothing was written
	free, err := lock.TryRLock()
	return !free && err == nil
}

type osFile struct{ file *os.File }

func (f osFile) ReadAt(b []byte, at int64) (int, error)  { return f.file.ReadAt(b, at) }
func (f osFile) WriteAt(b []byte, at int64) (int, error) { return f.file.WriteAt(b, at) }
func (f osFile) Size() (int64, error)                    { return f.file.Seek(0, io.SeekEnd) }
func (f osFile) Truncate(size int64) error               { return f.file.Truncate(size) }
func (f osFile) Sync() error                             { return syncData(f.file) }
func (f osFile) Close() error                            { return f.file.Close() }
