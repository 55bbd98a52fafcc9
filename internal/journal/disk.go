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
	// Create makes an empty file, in place of any other of that name. The name is durable when it returns.
	Create(name string) (File, error)
	// Remove removes the directory.
	Remove() error
	// Hold tells other processes that a program uses the journal, until the result is closed or the process ends.
	Hold() (io.Closer, error)
	// Held reports whether a program does.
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

func (d directory) Create(name string) (File, error) {
	if err := os.Mkdir(string(d), 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	f, err := os.Create(d.path(name))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(f.Sync(), syncNames(string(d)), syncNames(filepath.Dir(string(d)))); err != nil {
		return nil, errors.Join(err, f.Close())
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

// Remove leaves the files of others alone, and a link that stands for the directory.
func (d directory) Remove() error {
	err := errors.Join(os.Remove(d.path("0")), os.Remove(d.path("1")), os.Remove(d.path("lock")))
	if info, unseen := os.Lstat(string(d)); unseen != nil || info.Mode().Type() != fs.ModeDir {
		return errors.Join(err, unseen)
	}
	return errors.Join(err, os.Remove(string(d)))
}

// Hold waits for the lock. It is not that of the store, which a look of Held would keep from a program that starts.
func (d directory) Hold() (io.Closer, error) {
	lock := flock.New(d.path("lock"), flock.SetPermissions(0o666))
	return lock, lock.Lock()
}

func (d directory) Held() bool {
	lock := flock.New(d.path("lock"), flock.SetFlag(os.O_RDONLY))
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
