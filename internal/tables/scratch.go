package tables

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/tables/table"
	"github.com/sheaf-go/sheaf/vnode"
)

// diskPage is the unit in which a file takes room.
const diskPage = 4 << 10

func inPages(size int64) int64 { return (size + diskPage - 1) / diskPage * diskPage }

// RoomError says that neither the disk nor the memory takes a scratch table.
type RoomError struct {
	Vnode vnode.ID
	Bytes int64 // that the table takes on the disk
	Err   error // of the disk
}

func (e *RoomError) Error() string {
	return fmt.Sprintf("state.cache_dir needs room for the states of vnode %d: %v", e.Vnode, e.Err)
}

func (e *RoomError) Unwrap() error { return e.Err }

// Scratch returns a table that exists only here, in the place of the one that the vnode had; see
// [cold.NewTableSet]. If the disk refuses it, it stays in memory, up to plainBytes for all vnodes: that
// covers what members with tables leave above their floors. Beyond that the error is a [*RoomError].
func (p *Pool) Scratch(v vnode.ID, head table.Head, base bool, stored []byte) (*table.Table, error) {
	if p.cfg.Disk == nil {
		return table.New(head, base, table.Bytes(stored)), nil
	}
	f, refusal := p.write(head.Stored(), func(f File) error { return writeAll(f, stored) })
	p.mu.Lock()
	defer p.mu.Unlock()
	if old := p.scratch[v]; old != nil {
		old.closeFile()
		delete(p.scratch, v)
	}
	s := p.newSource(v, 0, table.Place{Head: head}, base)
	switch {
	case refusal == nil:
		s.file.Store(&section{reader: f})
	case p.scratchInMemory()+head.Stored() <= int64(cmp.Or(p.cfg.Tuning.Scratch, plainBytes)):
		s.file.Store(&section{reader: memoryFile{bytes.NewReader(stored)}})
	default:
		return nil, &RoomError{Vnode: v, Bytes: inPages(head.Stored()), Err: refusal}
	}
	p.scratch[v] = s
	if p.closed {
		s.closeFile()
	}
	return s.table, nil
}

// memoryFile is a scratch table that the disk has refused.
type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

func (s *source) inMemory() bool {
	f := s.file.Load()
	if f == nil {
		return false
	}
	_, is := f.reader.(memoryFile)
	return is
}

// scratchInMemory returns the bytes of the scratch tables in memory. The caller holds the lock.
func (p *Pool) scratchInMemory() (n int64) {
	for _, s := range p.scratch {
		if s.inMemory() {
			n += s.place.Stored()
		}
	}
	return n
}

// Discard implements [cold.Host].
func (p *Pool) Discard(v int, scratch *table.Table) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.scratch[vnode.ID(v)]; s != nil && s.table == scratch {
		s.done = true
	}
}

// DiscardScratch frees the scratch table of a vnode whose slice is loaded anew, if it has one.
func (p *Pool) DiscardScratch(v vnode.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.scratch[v]; s != nil {
		s.done = true
	}
}

// TooSmall returns the error of a start for which some scratch tables have found no room. It names
// the room for these and all others.
func (p *Pool) TooSmall(refused []*RoomError) error {
	var need int64
	for _, e := range refused {
		need += e.Bytes
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.scratch {
		need += inPages(s.place.Stored())
	}
	const problem = "needs %d bytes of room for the states that are not in tables yet (%v)"
	return &backend.ConfigError{
		Key: "state.cache_dir", Value: strconv.Quote(p.cfg.Dir), Problem: fmt.Sprintf(problem, need, refused[0].Err),
		Remedy: "free that much, or set it to a directory on a larger disk",
	}
}
