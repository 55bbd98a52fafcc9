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

// maxAge is how long notes wait for an epoch at most, whatever the time between epochs is.
// Commands in other processes cannot ask for one.
const maxAge = time.Second

// maxUnasked is the size from which a frame is written although nobody waits for its notes.
const maxUnasked = 64 << 10

// Writer keeps the journal of one instance. It is safe for concurrent use.
type Writer struct {
	types uint64 // of the program's messages
	mode  Mode
	post  *early.Post
	wake  chan struct{}
	noted chan struct{} // holds a token after a note; see Follow
	size  atomic.Int64  // of the files, and of the notes that wait for them
	dead  atomic.Bool   // a write has failed

	readers readers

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
	framesOf []uint64      // by vnode: so many frames hold all its notes
	synced   uint64        // frames that are durable
	written  chan struct{} // see whenWritten; nil if nobody waits
	shut     bool
	sharing  sharing
}

// answer is a reply that waits for its note.
type answer struct {
	frame uint64
	note  notes.Follows
	reply vnode.Reply
}

// NewWriter returns the writer of an open journal, with its notes at the newest record.
func NewWriter(files *Files, found *Unsealed, newest *backend.Record, types uint64, mode Mode) *Writer {
	w := &Writer{
		types: types, mode: mode, files: files, rec: newest,
		wake: make(chan struct{}, 1), noted: make(chan struct{}, 1), io: make(chan struct{}, 1),
		next: make([]byte, HeadSize), framesOf: make([]uint64, len(newest.Tips)), short: map[string]error{},
		pending: found.Pending, older: maps.Clone(found.Pending), since: time.Now(), claims: found.Claims,
	}
	w.size.Store(files.Size())
	return w
}

// MayNote reports whether the journal takes notes now.
func (w *Writer) MayNote() bool { return w.mode.Takes() && !w.dead.Load() && w.size.Load() < MaxBytes }

// Note copies a note, and sends the replies once that is durable. It reports whether it has taken them.
func (w *Writer) Note(n *notes.Note, replies []vnode.Reply) bool {
	if len(n.Messages) > 0 {
		n.Types = w.types
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shut && len(replies) == 0 || !w.claims.Take(n) {
		return false
	}
	if len(w.pending) == 0 {
		w.since = time.Now()
	}
	had := len(w.next)
	w.next, w.pending[n.Vnode] = notes.Append(w.next, n), n.Follows
	w.size.Add(int64(len(w.next) - had))
	w.framesOf[n.Vnode] = w.frames + 1
	for i := range replies {
		w.waiting = append(w.waiting, answer{w.frames, n.Follows, replies[i]})
	}
	w.tellNoted()

	// A note for which nobody waits shares the sync of a later one, so a chain of commands costs one.
	if len(replies) > 0 || len(w.next) > maxUnasked || w.dead.Load() {
		w.poke()
	}
	return true
}

// Learn takes a durable record before any vnode does, and sends the replies whose notes it has replaced.
func (w *Writer) Learn(rec *backend.Record, reply func(vnode.Reply)) {
	var sealed []vnode.Reply
	w.mu.Lock()
	if rec.Epoch > w.rec.Epoch {
		w.since = time.Now()
	}
	w.rec = rec
	w.pending.Prune(rec)
	w.older.Prune(rec)
	w.claims.Learn(parcel.CutsOf(rec), RepairsOf(rec))
	w.waiting = slices.DeleteFunc(w.waiting, func(x answer) bool {
		replaced := !x.note.Fits(TipOf(rec, x.note.Vnode))
		if replaced {
			sealed = append(sealed, x.reply)
		}
		return replaced
	})
	w.mu.Unlock()
	for i := range sealed {
		reply(sealed[i])
	}
	if w.size.Load() >= MaxBytes {
		w.poke()
	}
}

// Size returns the bytes of the journal that are in use.
func (w *Writer) Size() int64 { return w.size.Load() }

// Pending describes the notes that no epoch has replaced yet. The caller may change the result.
func (w *Writer) Pending() Pending {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.pending)
}

// WantsEpoch reports whether notes have waited long for one, or answers can get nothing else.
func (w *Writer) WantsEpoch() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.pending) > 0 && time.Since(w.since) >= maxAge || len(w.waiting) > 0 && w.dead.Load()
}

// Close closes the files, once Run has returned.
func (w *Writer) Close() error { return w.files.Close() }
