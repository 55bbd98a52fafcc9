package tables

import (
	"errors"
	"io"
	"os"
	"slices"
	"sync"
)

// mostPacks is the number of files that hold all copies. There are several, since a file system may
// keep the readers of a file waiting while a part of it is written or freed.
const mostPacks = 32

// Packs is the [Disk] of a directory. A file without a name cannot be opened again, so the copies
// share a few of them, and each copy is an extent of one.
type Packs struct {
	dir Directory

	mu    sync.Mutex // guards next
	next  int
	packs [mostPacks]pack
}

// pack is a file that exists while it has extents.
type pack struct {
	mu      sync.Mutex // guards the fields below
	file    *nameless
	extents []*extent // by offset
}

// extent is the [File] of one copy.
type extent struct {
	pack         *pack
	file         *os.File
	offset, size int64
	written      int64

	mu     sync.RWMutex // guards closed, and keeps the room from another extent during a read or write
	closed bool
}

// NewPacks returns an empty disk.
func NewPacks(dir Directory) *Packs { return &Packs{dir: dir} }

// Create implements [Disk].
func (ps *Packs) Create(size int64) (File, error) {
	ps.mu.Lock()
	p := &ps.packs[ps.next]
	ps.next = (ps.next + 1) % mostPacks
	ps.mu.Unlock()

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.file == nil {
		f, err := ps.dir.create()
		if err != nil {
			return nil, err
		}
		p.file = f
	}
	// The extent takes the first gap that is large enough.
	e, place := &extent{pack: p, file: p.file.File, size: size}, 0
	for ; place < len(p.extents) && e.end() > p.extents[place].offset; place++ {
		e.offset = p.extents[place].end()
	}
	p.extents = slices.Insert(p.extents, place, e)
	return e, nil
}

// end returns where the next extent may begin.
func (e *extent) end() int64 { return e.offset + inPages(e.size) }

// Write implements [File].
func (e *extent) Write(data []byte) (int, error) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	switch {
	case e.closed:
		return 0, os.ErrClosed
	case e.written+int64(len(data)) > e.size:
		return 0, io.ErrShortWrite
	}
	n, err := e.file.WriteAt(data, e.offset+e.written)
	e.written += int64(n)
	return n, err
}

// ReadAt implements [File].
func (e *extent) ReadAt(into []byte, offset int64) (int, error) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	if e.closed {
		return 0, os.ErrClosed
	}
	return io.NewSectionReader(e.file, e.offset, e.size).ReadAt(into, offset)
}

// Close gives the room back. Where the system cannot free the middle of a file, later extents use it.
func (e *extent) Close() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return os.ErrClosed
	}
	e.closed = true
	return e.pack.free(e)
}

func (p *pack) free(e *extent) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.extents = slices.DeleteFunc(p.extents, func(other *extent) bool { return other == e })
	if len(p.extents) == 0 {
		f := p.file
		p.file = nil
		return f.Close()
	}
	if end := p.extents[len(p.extents)-1].end(); end <= e.offset {
		return p.file.Truncate(end)
	}
	err := punchHole(p.file.File, e.offset, inPages(e.size))
	if !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return e.clear()
}

// clear writes zeros over a copy, since it may hold what is to be erased.
func (e *extent) clear() error {
	zeros := make([]byte, min(e.written, copyBytes))
	for at := int64(0); at < e.written; at += copyBytes {
		if _, err := e.file.WriteAt(zeros[:min(copyBytes, e.written-at)], e.offset+at); err != nil {
			return err
		}
	}
	return nil
}
