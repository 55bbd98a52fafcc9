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

func (s *Writer) poke() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Run writes all notes that wait with one sync, and sends their replies, until ctx ends. After the first error it writes nothing more, and calls failed
// whenever answers wait.
func (s *Writer) Run(ctx context.Context, reply func(vnode.Reply), failed func(error)) {
	defer context.AfterFunc(ctx, s.poke)()
	var given []answer
	var err error
	for spare := make([]byte, HeadSize); ; {
		if <-s.wake; ctx.Err() != nil {
			return
		}
		if err == nil {
			s.gather(len(given))
			clear(given)
			spare, given, err = s.write(spare, given[:0])
		}
		if err != nil {
			failed(fmt.Errorf("%w: answers wait for epochs, until the program is started again", err))
		}
		for i := range given {
			reply(given[i].reply)
		}
	}
}

// gather lets the callers run that the last frame has answered. Most of them ask again at once, and can share the next sync.
func (s *Writer) gather(answered int) {
	for before, still := -1, 0; answered > 1 && still < 2; runtime.Gosched() {
		s.mu.Lock()
		n := len(s.waiting)
		s.mu.Unlock()
		if n >= answered {
			return
		}
		if still++; n > before {
			before, still = n, 0
		}
	}
}

// write writes the next frame, and appends the answers that are due then. It returns memory for the frame after the next.
func (s *Writer) write(spare []byte, due []answer) ([]byte, []answer, error) {
	s.io <- struct{}{}
	defer func() { <-s.io }()
	s.mu.Lock()
	frame, rec, replaced := s.next, s.rec, len(s.older) == 0
	if full := s.size.Load() >= MaxBytes; len(frame) == HeadSize && (!full || !replaced) { // an empty frame may free a file
		s.mu.Unlock()
		return spare, due, nil
	}
	s.next, s.frames = spare[:HeadSize], s.frames+1
	s.mu.Unlock()

	turned, err := s.files.Append(frame, rec, replaced)

	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.tellWritten(err)
	if err != nil {
		s.dead.Store(true)
		s.next = append(frame, s.next[HeadSize:]...) // a vnode that restarts needs them
		return nil, due, err
	}
	if turned {
		s.older = maps.Clone(s.pending)
	}
	if s.size.Store(s.files.Size() + int64(len(s.next))); s.size.Load() >= MaxBytes && len(s.older) == 0 {
		s.poke()
	}
	n := 0
	for n < len(s.waiting) && s.waiting[n].frame < s.frames {
		n++
	}
	due, s.waiting = append(due, s.waiting[:n]...), slices.Delete(s.waiting, 0, n)
	if cap(frame) > maxSpare {
		frame = make([]byte, HeadSize)
	}
	return frame, due, nil
}
