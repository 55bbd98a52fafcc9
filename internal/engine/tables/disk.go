package tables

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// Disk holds the copies.
type Disk interface {
	// Create returns an empty file, which is gone once it is closed.
	Create() (File, error)
}

// File is written once, and then read by many goroutines. It may be closed meanwhile.
type File interface {
	io.Writer
	io.ReaderAt
	io.Closer
}

// Directory is a [Disk] whose files have no names. So a crash leaves none, and processes may share it.
type Directory string

// DefaultDirectory returns a place in the user's cache, or else among the temporary files, which are often in memory.
func DefaultDirectory() Directory {
	if dir, err := os.UserCacheDir(); err == nil {
		if d := Directory(filepath.Join(dir, "sheaf")); d.Check() == nil {
			return d
		}
	}
	return Directory(os.TempDir())
}

// Check returns an error if no file can be created.
func (d Directory) Check() error {
	f, err := d.Create()
	if err != nil {
		return err
	}
	return f.Close()
}

// Create implements [Disk].
func (d Directory) Create() (File, error) {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(string(d), "sheaf-table-")
	if err != nil {
		return nil, err
	}
	file := freeLast(f)
	if os.Remove(f.Name()) != nil { // Windows refuses
		return namedFile{file, f.Name()}, nil
	}
	return file, nil
}

type namedFile struct {
	File
	name string
}

func (f namedFile) Close() error { return errors.Join(f.File.Close(), os.Remove(f.name)) }

// diskError is a failure of the disk, as opposed to one of the store.
type diskError struct{ error }

func (e diskError) Unwrap() error { return e.error }
