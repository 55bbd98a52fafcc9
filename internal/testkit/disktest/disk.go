// Package disktest has disks in memory: one for the copies of tables, which a test can fill and damage, and one for a journal, which loses its power.
package disktest

import (
	"bytes"
	"os"
	"sync"
	"syscall"

	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// Disk is empty and has room at first.
type Disk struct {
	mu    sync.Mutex // guards the fields below, and those of the files
	files map[*file]bool
	full  bool
	room  int64 // 0 for no limit
}

type file struct {
	disk *Disk
	data []byte
}

// Create returns a new file.
func (d *Disk) Create(int64) (storehook.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.files == nil {
		d.files = map[*file]bool{}
	}
	f := &file{disk: d}
	d.files[f] = true
	return f, nil
}

// SetFull says whether writes fail.
func (d *Disk) SetFull(full bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.full = full
}

// SetRoom makes writes fail that would bring all files above so many bytes; 0 for no limit.
func (d *Disk) SetRoom(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.room = bytes
}

// Damage changes every so many bytes of all files.
func (d *Disk) Damage(every int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for f := range d.files {
		for i := every - 1; i < len(f.data); i += every {
			f.data[i]++
		}
	}
}

// Use returns the number of open files, and their bytes.
func (d *Disk) Use() (files int, size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.files), d.size()
}

func (d *Disk) size() (n int64) {
	for f := range d.files {
		n += int64(len(f.data))
	}
	return n
}

func (f *file) Write(p []byte) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if d := f.disk; d.full || d.room > 0 && d.size()+int64(len(p)) > d.room {
		return 0, syscall.ENOSPC
	}
	f.data = append(f.data, p...)
	return len(p), nil
}

func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if !f.disk.files[f] {
		return 0, os.ErrClosed
	}
	return bytes.NewReader(f.data).ReadAt(p, offset)
}

func (f *file) Close() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	delete(f.disk.files, f)
	return nil
}
