package journal

import (
	"context"
	"runtime"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// maxSpare is the size of the largest frame whose memory is used again.
const maxSpare = 4 << 20

func (w *Writer) poke() { signal(w.wake) }

// signal leaves a value in a channel, unless one is there.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run writes all notes that wait with one sync, and sends their replies, until ctx ends. While the
// journal has failed, it calls hurry instead, which asks for an epoch.
func (w *Writer) Run(ctx context.Context, reply func(vnode.Reply), hurry func()) {
	defer context.AfterFunc(ctx, w.poke)()
	var given []answer
	for spare := make([]byte, HeadSize); ; {
		if <-w.wake; ctx.Err() != nil {
			return
		}
		w.gather(len(given))
		clear(given)
		spare, given = w.write(spare, given[:0])
		if w.dead.Load() && len(w.Pending()) > 0 {
			hurry()
		}
		for i := range given {
			reply(given[i].reply)
		}
	}
}

// gather lets the callers run that the last frame has answered. Most of them ask again at once, and can
// share the next sync.
func (w *Writer) gather(answered int) {
	for before, still := -1, 0; answered > 1 && still < 2; runtime.Gosched() {
		w.mu.Lock()
		n := len(w.waiting)
		w.mu.Unlock()
		if n >= answered {
			return
		}
		if still++; n > before {
			before, still = n, 0
		}
	}
}

// write writes the next frame, and appends the answers that are due then. It returns memory for the
// frame after the next.
func (w *Writer) write(spare []byte, due []answer) ([]byte, []answer) {
	w.io <- struct{}{}
	defer func() { <-w.io }()
	if w.dead.Load() || w.files == nil {
		return spare, due
	}

	// The record is taken together with the notes, so it is at least the one that they build on.
	w.mu.Lock()
	frame, rec, needed := w.next, w.rec, w.oldestNeeded()
	if len(frame) == HeadSize && !w.mayMakeRoom() {
		w.mu.Unlock()
		return spare, due
	}
	w.next = spare[:HeadSize]
	w.frames++
	for i := len(w.unreplaced) - 1; i >= 0 && w.unreplaced[i].frame == 0; i-- {
		w.unreplaced[i].frame = w.files.Newest() + 1
	}
	w.mu.Unlock()

	// Vnodes add notes to the next frame meanwhile.
	if err := w.files.Append(frame, rec, needed); err != nil {
		w.mu.Lock()
		w.next = append(frame, w.next[HeadSize:]...) // a vnode that restarts needs them
		w.mu.Unlock()
		w.fail(err)
		return make([]byte, HeadSize), due
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.synced = w.frames
	w.wakeWaiters()
	w.size.Store(w.files.Size() + int64(len(w.next)))
	if w.mayMakeRoom() {
		w.poke()
	}
	n := 0
	for n < len(w.waiting) && w.waiting[n].frame < w.frames {
		n++
	}
	due = append(due, w.waiting[:n]...)
	w.waiting = slices.Delete(w.waiting, 0, n)
	if cap(frame) > maxSpare {
		frame = make([]byte, HeadSize)
	}
	return frame, due
}

// mayMakeRoom reports whether the journal is full, and an empty frame would help to free a file. It
// needs the files and the lock.
func (w *Writer) mayMakeRoom() bool {
	return w.size.Load() >= MaxBytes && w.files.MayFree(w.oldestNeeded())
}

// oldestNeeded returns the number of the oldest frame with a note that no epoch has replaced, or else
// that of the next frame. It needs the files and the lock.
func (w *Writer) oldestNeeded() uint64 {
	if len(w.unreplaced) > 0 && w.unreplaced[0].frame != 0 {
		return w.unreplaced[0].frame
	}
	return w.files.Newest() + 1
}

// needs returns what an empty frame says: the newest record, and the oldest frame that is needed by
// that. It needs the files.
func (w *Writer) needs() (*backend.Record, uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rec, w.oldestNeeded()
}

// measure brings the size up to date after an empty frame. It needs the files.
func (w *Writer) measure() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.size.Store(w.files.Size() + int64(len(w.next)))
}
