package tables

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// Disk holds the copies.
type Disk interface {
	// Create returns an empty file for so many bytes, which is gone once it is closed.
	Create(size int64) (File, error)
}

// File is written once, and then read by many goroutines. It may be closed meanwhile.
type File interface {
	io.Writer
	io.ReaderAt
	io.Closer
}

// Directory is a place for files without names. So a crash leaves none, and processes may share it.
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
	f, err := d.create()
	if err != nil {
		return err
	}
	return f.Close()
}

func (d Directory) create() (*nameless, error) {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(string(d), "sheaf-table-")
	if err != nil {
		return nil, err
	}
	file := &nameless{File: f, release: freeLast(f)}
	file.named = os.Remove(f.Name()) != nil
	return file, nil
}

// nameless is a file that is gone once it is closed.
type nameless struct {
	*os.File
	release func() error
	named   bool // Windows does not remove an open file
}

func (f *nameless) Close() error {
	err := errors.Join(f.File.Close(), f.release())
	if f.named {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return err
}

// diskError is a failure of the disk, as opposed to one of the store.
type diskError struct{ error }

func (e diskError) Unwrap() error { return e.error }
