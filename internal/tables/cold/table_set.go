package cold

import (
	"context"
	"errors"
	"slices"

	"github.com/sheaf-go/sheaf/internal/tables/table"
)

// Host is the instance, as its table sets use it. All methods return at once.
type Host interface {
	Limits() Limits
	// Start runs a job in another goroutine until it succeeds, and then sends the read to the vnode.
	Start(vnode int, job func(context.Context) error) *Read
	// Count counts the keys of events that were in memory, and the others.
	Count(hits, misses int)
	// Weigh adds to the bytes of all vnodes, and reports whether these call for an epoch. After a seal, it is told the epoch, and else 0.
	Weigh(more Use, sealed uint64) (hurry bool)
	// MayMerge takes the bytes of older tables from the budget of an epoch, to which a flush adds by its own bytes.
	MayMerge(epoch uint64, older, own int64) bool
	// Discard frees a scratch table.
	Discard(vnode int, scratch *table.Table)
}

// Limits are those of one vnode.
type Limits struct {
	Share    int  // bytes of its keys and states in memory
	Plain    int  // encoded bytes above the floor, which a start loads
	DiskFull bool // tables without a local copy will not get one soon

	Tuning
}

// Tuning lets tests reach every rule with a few keys. Programs have none.
type Tuning struct {
	Keys    int // that a vnode has room for, whatever its share; negative for none
	Due     int // wake-ups that an epoch brings
	Block   int // bytes of a block
	Scratch int // bytes of scratch tables that may stay in memory
	Files   int // segments of a local store that may be open
}

// Use is a number of bytes in memory.
type Use struct {
	Held     int64 // of all keys and states
	Fresh    int64 // of those that have changed since their capture
	Captured int64 // of those in captures that are not sealed

	Each int64 // of one key that an event may bring; it is no sum
}

// Read is a job that runs for a vnode, and the message that it has ended.
type Read struct {
	Cancel func()
	Gone   bool // it has failed with ErrGone
}

// Gone tells a vnode that a flush has failed with ErrGone.
type Gone struct{ Flush *Flush }

// ErrGone says that a table can no longer be read, and that a new activation of its vnode would not need it.
var ErrGone = errors.New("a table has been replaced")

// DecodeError says that a job has found a state that the app cannot read.
type DecodeError struct{ Err error }

func (e *DecodeError) Error() string { return e.Err.Error() }

// Slice is the slice of a vnode, as the engine reaches it with package hidden.
type Slice interface {
	// UseTables follows the loading of one delta for each table of the table set, which has only its receipts.
	UseTables(*TableSet)
	// TableSet returns nil unless UseTables was called.
	TableSet() *TableSet
	// Footprint estimates the memory that some entries of so many encoded bytes would take.
	Footprint(entries, bytes int) int
	// Knows reports whether the memory has the state of a key, or its tombstone.
	Knows(key []byte) bool
	// AboveFloor returns the entries that no table has, as a delta.
	AboveFloor() ([]byte, error)
}

// TableSet holds the tables of one slice. Only one goroutine may use it.
type TableSet struct {
	Host
	vnode   int
	stack   table.Stack
	scratch *table.Table
	alarms  table.Alarms
	use     Use
	stale   int64 // about the bytes by which the tables would shrink in a new base
}

// NewTableSet returns the table set of a vnode with some tables of the store. A scratch table may stand
// on them: it exists only here, for the rest of a chain that is too large for the memory. The next
// flush takes it in.
func NewTableSet(h Host, vnode int, stored table.Stack, scratch *table.Table) *TableSet {
	if scratch != nil {
		stored = append(slices.Clip(stored), scratch)
	}
	return &TableSet{Host: h, vnode: vnode, stack: stored, scratch: scratch}
}

// Tables returns the tables, which any goroutine may read.
func (s *TableSet) Tables() table.Stack { return s.stack }

// Stored returns those of the tables that the store has.
func (s *TableSet) Stored() table.Stack {
	if s.scratch != nil {
		return s.stack[:len(s.stack)-1]
	}
	return s.stack
}

// OwesFlush reports whether there is a scratch table.
func (s *TableSet) OwesFlush() bool { return s.scratch != nil }

// Stand replaces the tables, after a seal.
func (s *TableSet) Stand(tables table.Stack) {
	if s.stack = tables; s.scratch != nil && !slices.Contains(tables, s.scratch) {
		s.Discard(s.vnode, s.scratch)
		s.scratch = nil
	}
	s.alarms.Keep(tables)
}

// Soonest returns a time before which the tables have no wake-up that is still to run.
func (s *TableSet) Soonest() int64 { return s.alarms.Soonest(s.stack) }

// Find starts [table.Stack.Find], for the keys of some events that are not in memory. After a failure it begins again, so found may get a key twice.
func (s *TableSet) Find(events int, keys [][]byte, found func(*table.Entry) error) *Read {
	stack, keys := s.stack, table.Distinct(keys)
	s.Count(max(0, events-len(keys)), len(keys))
	return s.Start(s.vnode, func(ctx context.Context) error {
		return stack.Find(ctx, keys, func(_ int, e *table.Entry) error { return found(e) })
	})
}

// Search starts [table.Alarms.Search], as Find does. Until it has ended, the caller calls neither Stand nor Pass.
func (s *TableSet) Search(w *table.Sweep, found func(*table.Entry) error) *Read {
	stack := s.stack
	return s.Start(s.vnode, func(ctx context.Context) error { return s.alarms.Search(ctx, stack, w, found) })
}

// Brought records that entries of so many bytes have come from the tables, to be changed or deleted.
func (s *TableSet) Brought(bytes int) { s.stale += int64(bytes) }

// EntryBytes returns the average size of an entry in the tables.
func (s *TableSet) EntryBytes() int {
	var entries int64
	for _, t := range s.stack {
		entries += t.Head().Entries
	}
	return int(s.size() / max(1, entries))
}

func (s *TableSet) size() (n int64) {
	for _, t := range s.stack {
		n += t.Head().Size
	}
	return n
}

// Pass is [table.Alarms.Pass].
func (s *TableSet) Pass(w *table.Sweep) { s.alarms.Pass(w) }

// Report tells the host what the slice has in memory; see [Host.Weigh].
func (s *TableSet) Report(now Use, sealed uint64) (hurry bool) {
	was := s.use
	s.use = now
	return s.Weigh(Use{now.Held - was.Held, now.Fresh - was.Fresh, now.Captured - was.Captured, now.Each}, sealed)
}
