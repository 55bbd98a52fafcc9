package journal

import (
	"io/fs"
	"syscall"
)

// Sync leaves out the time of the last change, which would cost a write of its own.
func (f osFile) Sync() error {
	for {
		switch err := syscall.Fdatasync(int(f.Fd())); err { //nolint:errorlint // a bare errno
		case nil:
			return nil
		case syscall.EINTR:
		default:
			return &fs.PathError{Op: "sync", Path: f.Name(), Err: err}
		}
	}
}
