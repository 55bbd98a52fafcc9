package journal

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"github.com/sheaf-go/sheaf/vnode"
)

// maxSpare is the size of the largest frame whose memory is used again.
const maxSpare = 4 << 20

func (w *Writer) poke() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Run writes all notes that wait with one sync, and sends their replies, until ctx ends. After the
// first error it writes nothing more, and calls failed whenever answers wait.
func (w *Writer) Run(ctx context.Context, reply func(vnode.Reply), failed func(error)) {
	defer context.AfterFunc(ctx, w.poke)()
	var given []answer
	var err error
	for spare := make([]byte, HeadSize); ; {
		if <-w.wake; ctx.Err() != nil {
			return
		}
		if err == nil {
			w.gather(len(given))
			clear(given)
			spare, given, err = w.write(spare, given[:0])
		}
		if err != nil {
			failed(fmt.Errorf("%w: answers wait for epochs, until the program is started again", err))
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
func (w *Writer) write(spare []byte, due []answer) ([]byte, []answer, error) {
	w.io <- struct{}{}
	defer func() { <-w.io }()
	w.mu.Lock()
	frame, rec, replaced := w.next, w.rec, len(w.older) == 0
	full := w.size.Load() >= MaxBytes
	if len(frame) == HeadSize && (!full || !replaced) { // an empty frame may free a file
		w.mu.Unlock()
		return spare, due, nil
	}
	w.next, w.frames = spare[:HeadSize], w.frames+1
	w.mu.Unlock()

	turned, err := w.files.Append(frame, rec, replaced)

	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.tellWritten(err)
	if err != nil {
		w.dead.Store(true)
		w.next = append(frame, w.next[HeadSize:]...) // a vnode that restarts needs them
		return nil, due, err
	}
	if turned {
		w.older = maps.Clone(w.pending)
	}
	if w.size.Store(w.files.Size() + int64(len(w.next))); w.size.Load() >= MaxBytes && len(w.older) == 0 {
		w.poke()
	}
	n := 0
	for n < len(w.waiting) && w.waiting[n].frame < w.frames {
		n++
	}
	due, w.waiting = append(due, w.waiting[:n]...), slices.Delete(w.waiting, 0, n)
	if cap(frame) > maxSpare {
		frame = make([]byte, HeadSize)
	}
	return frame, due, nil
}
