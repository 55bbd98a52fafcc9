package cold

import (
	"sync/atomic"

	"github.com/sheaf-go/sheaf/internal/tables/table"
)

const (
	// maxTables is the most tables of a vnode. Each may cost a miss one more read.
	maxTables = 8
	// maxMerged is the most bytes that a flush takes in by choice. A slice has at most 1 GiB.
	maxMerged = 768 << 20
	// slight is a number of bytes for which no base is written.
	slight = 16 << 10
)

// Flush makes a table of a capture that reaches back to the floor. The writer of the segment builds it, outside the vnode's turn.
type Flush struct {
	table.Draft // without its delta
	built       atomic.Pointer[table.Table]
}

// Size returns the bytes that the table takes in.
func (f *Flush) Size() int {
	n := len(f.Receipts)
	for _, t := range f.Older {
		n += int(t.Head().Stored())
	}
	return n
}

// Stored takes the table once it is in the store.
func (f *Flush) Stored(t *table.Table) { f.built.Store(t) }

// Table returns the table of a flush that is sealed; nil if it has no entries.
func (f *Flush) Table() *table.Table { return f.built.Load() }

// Aim is what the compaction of the instance asks of a capture.
type Aim int

// The aims.
const (
	Changes  Aim = iota // anything
	WantBase            // a new base would free room in the store
	NeedBase            // the old slices are lost, or of another version of the app
)

// Above describes the entries above the floor.
type Above struct {
	Entries, Bytes int // an entry may count several times
	Room           int // entries that fit in the vnode's share
}

// spread returns a number below 64 for the vnode, so that not all flush and merge in the same epoch.
func (s *TableSet) spread() int { return s.vnode * 37 % 64 }

// Flushes reports whether a capture is to be a table: if the entries above the floor fill a quarter to a half of the room.
func (s *TableSet) Flushes(epoch uint64, a Above, aim Aim) bool {
	switch {
	case len(s.stack) > 0 && (aim != Changes || s.shrinks()):
		return true
	case a.Entries > 0 && (256*a.Entries >= a.Room*(64+s.spread()) || 128*a.Bytes >= s.Limits().Plain*(64+s.spread())):
		return true
	}
	return s.scratch != nil && s.MayMerge(epoch, s.scratch.Head().Size, 0)
}

// shrinks reports whether a third of the tables may be large entries that are deleted or have shrunk. Their tombstones are too small to cause a merge.
func (s *TableSet) shrinks() bool { return s.stale > max(slight, s.size()/3) && s.size() <= maxMerged }

// Keeps returns the number of tables that stay below a flush of so many bytes. It takes in those of up to two to four times its size.
func (s *TableSet) Keeps(epoch uint64, bytes int, aim Aim) int {
	keep := s.keeps(epoch, bytes, aim)
	if keep == 0 {
		s.stale = 0
	}
	return keep
}

func (s *TableSet) keeps(epoch uint64, bytes int, aim Aim) int {
	most := len(s.Stored())
	s.stale = max(0, s.stale-int64(bytes))
	if aim == NeedBase || aim == WantBase && s.size()+int64(bytes) <= maxMerged || s.shrinks() && s.MayMerge(epoch, s.size(), 0) {
		return 0
	}
	own := int64(bytes)
	if s.scratch != nil {
		own += s.scratch.Head().Size
	}
	full := s.Limits().DiskFull
	keep, size := most, own
	for ; keep > 0; keep-- {
		t := s.stack[keep-1]
		n := t.Head().Size
		awaitsCopy := !t.Near() && !full
		muchLarger := 32*n > size*int64(64+s.spread())
		if size+n > maxMerged || keep < maxTables && (muchLarger || awaitsCopy) {
			break
		}
		size += n
	}
	if !s.MayMerge(epoch, size-own, int64(bytes)) && most < maxTables {
		return most
	}
	return keep
}
