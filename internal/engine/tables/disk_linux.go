package tables

import (
	"errors"
	"os"
	"sync/atomic"
	"syscall"
)

// maxMapped leaves most of a process's 65,530 mappings to the runtime.
const maxMapped = 16 << 10

var mapped atomic.Int32 //nolint:gochecknoglobals // the limit is that of the process

// freeLast makes a killed process free a file only after it has closed its sockets, by which the other members notice its end. Freeing can take half a second
// for each GB. Linux releases descriptors before mappings, so this maps a page that nobody reads. If that fails, the end is only noticed later.
func freeLast(f *os.File) File {
	again, err := os.Open(f.Name()) // a mapping of f itself would be released with f
	if err != nil {
		return f
	}
	defer again.Close()
	if mapped.Add(1) <= maxMapped {
		if page, err := syscall.Mmap(int(again.Fd()), 0, 1, syscall.PROT_NONE, syscall.MAP_SHARED); err == nil {
			return mappedFile{f, page}
		}
	}
	mapped.Add(-1)
	return f
}

type mappedFile struct {
	File
	page []byte
}

func (f mappedFile) Close() error {
	if err := f.File.Close(); errors.Is(err, os.ErrClosed) {
		return err
	}
	mapped.Add(-1)
	return syscall.Munmap(f.page)
}
