package journal

import (
	"io/fs"
	"os"
	"syscall"
)

// syncData leaves out the time of the last change, which would cost a write of its own.
func syncData(f *os.File) error {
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
