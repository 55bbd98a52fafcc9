package journal

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/journal/early"
	"github.com/sheaf-go/sheaf/internal/journal/notes"
	"github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/vnode"
)

// MaxBytes bounds the journal (I8). Beyond it, answers wait for epochs.
const MaxBytes = 256 << 20

// maxAge is how long notes wait for an epoch at most, whatever the time between epochs is. Views and commands in other processes cannot ask for one.
const maxAge = time.Second

// Writer keeps the journal of one instance. It is safe for concurrent use.
type Writer struct {
	types uint64 // of the program's messages
	takes bool   // otherwise it only replays the notes of an earlier program
	post  *early.Post
	wake  chan struct{}
	size  atomic.Int64 // of the files, and of the notes that wait for them
	dead  atomic.Bool  // a write has failed

	io    chan struct{} // holds a value while files is used, and so while notes are neither there nor in next
	files *Files

	mu       sync.Mutex // guards the fields below
	rec      *backend.Record
	next     []byte   // the frame that is to be written
	frames   uint64   // those that were begun before it
	waiting  []answer // in the order of their frames
	pending  Pending
	older    Pending   // notes that may be in the file of the last turn
	since    time.Time // from when pending has waited for an epoch
	claims   notes.Claims
	short    map[string]error // of attached sources that do not reach their claims
	restored vnode.Set
	synced   uint64        // frames that are durable
	written  chan struct{} // see whenWritten; nil if nobody waits
	shut     bool
}

// answer is a reply that waits for its note.
type answer struct {
	frame uint64
	note  notes.Follows
	reply vnode.Reply
}

// NewWriter returns the scribe of an open journal, with its notes at the newest record. Unless takes is set, it writes none.
func NewWriter(files *Files, found *Unsealed, newest *backend.Record, types uint64, takes bool) *Writer {
	s := &Writer{
		types: types, takes: takes, wake: make(chan struct{}, 1), io: make(chan struct{}, 1), files: files, rec: newest,
		next: make([]byte, HeadSize), short: map[string]error{},
		pending: found.Pending, older: maps.Clone(found.Pending), since: time.Now(), claims: found.Claims,
	}
	s.size.Store(files.Size())
	return s
}

// MayNote reports whether the journal takes notes now.
func (s *Writer) MayNote() bool { return s.takes && !s.dead.Load() && s.size.Load() < MaxBytes }

// Note copies a note, and sends the replies once that is durable. It reports whether it has taken them.
func (s *Writer) Note(n *notes.Note, replies []vnode.Reply) bool {
	if len(n.Messages) > 0 {
		n.Types = s.types
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shut && len(replies) == 0 || !s.claims.Take(n) {
		return false
	}
	if len(s.pending) == 0 {
		s.since = time.Now()
	}
	had := len(s.next)
	s.next, s.pending[n.Vnode] = notes.Append(s.next, n), n.Follows
	s.size.Add(int64(len(s.next) - had))
	for i := range replies {
		s.waiting = append(s.waiting, answer{s.frames, n.Follows, replies[i]})
	}
	if had == HeadSize || s.dead.Load() {
		s.poke()
	}
	return true
}

// Learn takes a durable record before any vnode does, and sends the replies whose notes it has replaced.
func (s *Writer) Learn(rec *backend.Record, reply func(vnode.Reply)) {
	var sealed []vnode.Reply
	s.mu.Lock()
	if rec.Epoch > s.rec.Epoch {
		s.since = time.Now()
	}
	s.rec = rec
	s.pending.Prune(rec)
	s.older.Prune(rec)
	s.claims.Learn(parcel.CutsOf(rec), RepairsOf(rec))
	s.waiting = slices.DeleteFunc(s.waiting, func(x answer) bool {
		replaced := !x.note.Fits(TipOf(rec, x.note.Vnode))
		if replaced {
			sealed = append(sealed, x.reply)
		}
		return replaced
	})
	s.mu.Unlock()
	for i := range sealed {
		reply(sealed[i])
	}
	if s.size.Load() >= MaxBytes {
		s.poke()
	}
}

// Size returns the bytes of the journal that are in use.
func (s *Writer) Size() int64 { return s.size.Load() }

// Pending describes the notes that no epoch has replaced yet. The caller may change the result.
func (s *Writer) Pending() Pending {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.pending)
}

// WantsEpoch reports whether notes have waited long for one, or answers can get nothing else.
func (s *Writer) WantsEpoch() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending) > 0 && time.Since(s.since) >= maxAge || len(s.waiting) > 0 && s.dead.Load()
}

// Close closes the files, once Run has returned.
func (s *Writer) Close() error { return s.files.Close() }
