package journal

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/journal/early"
)

// OpenPost lets the commands and calls of entities continue from notes. It is called before the
// instance starts.
func (s *Writer) OpenPost() { s.post = new(early.Post) }

// Post returns nil if nothing continues from notes. The scribe may be nil.
func (s *Writer) Post() *early.Post {
	if s == nil {
		return nil
	}
	return s.post
}

// Shut refuses all further notes for which no caller waits, so that one epoch can replace the journal.
func (s *Writer) Shut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shut = true
}

// Synced waits until all notes so far are durable. It returns false if an epoch is the better hope.
func (s *Writer) Synced(ctx context.Context) bool {
	s.mu.Lock()
	frames := s.frames
	if len(s.next) > HeadSize {
		frames++
	}
	s.mu.Unlock()

	var late <-chan time.Time
	for !s.dead.Load() {
		written := s.whenWritten(frames)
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
func (s *Writer) whenWritten(frames uint64) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.synced >= frames {
		return nil
	}
	if s.written == nil {
		s.written = make(chan struct{})
	}
	return s.written
}

// tellWritten follows the write of the newest frame. It needs the lock.
func (s *Writer) tellWritten(err error) {
	if err == nil {
		s.synced = s.frames
	}
	if s.written != nil {
		close(s.written)
		s.written = nil
	}
}
