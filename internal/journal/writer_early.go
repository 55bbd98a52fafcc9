package journal

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/journal/early"
	"github.com/sheaf-go/sheaf/vnode"
)

// OpenPost lets the commands and calls of entities continue from notes. It is called before the
// instance starts.
func (w *Writer) OpenPost() {
	w.post = early.NewPost(func() bool { return !w.mode.Follows && w.readers.views.Load() > 0 })
}

// Post returns nil if nothing continues from notes. The writer may be nil.
func (w *Writer) Post() *early.Post {
	if w == nil {
		return nil
	}
	return w.post
}

// Shut refuses all further notes for which no caller waits, so that one epoch can replace the journal.
func (w *Writer) Shut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shut = true
}

// Synced waits until all notes so far are durable. It returns false if an epoch is the better hope.
func (w *Writer) Synced(ctx context.Context) bool {
	w.mu.Lock()
	frames := w.frames
	if len(w.next) > HeadSize {
		frames++
		w.poke()
	}
	w.mu.Unlock()
	return w.awaitFrames(ctx, frames)
}

// SyncedOf is Synced for the notes of one vnode. Those of their causes are in the same frames, or in earlier ones.
func (w *Writer) SyncedOf(ctx context.Context, v vnode.ID) bool {
	w.mu.Lock()
	frames := w.framesOf[v]
	if frames > w.frames {
		w.poke()
	}
	w.mu.Unlock()
	return w.awaitFrames(ctx, frames)
}

func (w *Writer) awaitFrames(ctx context.Context, frames uint64) bool {
	var late <-chan time.Time
	for !w.dead.Load() {
		written := w.whenWritten(frames)
		if written == nil {
			return true
		}
		if late == nil {
			late = time.After(maxAge)
		}
		select {
		case <-written:
		case <-late:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// whenWritten returns a channel that the end of the next write closes; nil if so many frames are durable.
func (w *Writer) whenWritten(frames uint64) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.synced >= frames {
		return nil
	}
	if w.written == nil {
		w.written = make(chan struct{})
	}
	return w.written
}

// wakeWaiters follows the end of a write, or a failure. It needs the lock.
func (w *Writer) wakeWaiters() {
	if w.written != nil {
		close(w.written)
		w.written = nil
	}
}
