package recent

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// A segment has the messages of all outputs in the same frames. So right after a seal, the reader of
// each output asks for the same ranges, and so does that of the sent events.

// A range is kept until each reader has had it, but only so long, and up to so many bytes in all. A
// reader that lags further reads for itself, and holds nobody back.
const (
	sharedTime  = 3 * time.Second
	sharedBytes = 64 << 20
)

// Share returns objects on which a number of readers make one request for a range of a segment.
func Share(objects backend.Objects, readers int) backend.Objects {
	if readers < 2 {
		return objects
	}
	return &shared{Objects: objects, readers: readers, reads: map[place]*sharedRead{}}
}

type shared struct {
	backend.Objects
	readers int

	mu    sync.Mutex // guards the fields below, and the takers of each read
	reads map[place]*sharedRead
	bytes int64
}

type sharedRead struct {
	takers int
	expiry *time.Timer
	done   chan struct{}
	data   []byte // once done is closed; nil if the request has failed
}

// Get implements [backend.Objects].
func (s *shared) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	at := place{key, part}
	r, isFirst := s.join(at)
	if isFirst {
		defer close(r.done)
		data, err := s.Objects.Get(ctx, key, part)
		if err != nil {
			s.drop(at, r)
			return nil, err
		}
		r.data = bytes.Clone(data) // each caller owns its result
		return data, nil
	}

	// Nobody gets the error of another reader, whose context may have ended, or waits long for its request.
	if r != nil {
		select {
		case <-r.done:
			if r.data != nil {
				return bytes.Clone(r.data), nil
			}
		case <-time.After(sharedTime):
		case <-ctx.Done():
		}
	}
	return s.Objects.Get(ctx, key, part)
}

// join returns the read of a range, and whether the caller is to make it; nil if it is not shared.
func (s *shared) join(at place) (_ *sharedRead, isFirst bool) {
	if at.part.Size <= 0 || !strings.HasPrefix(at.key, layout.Segment) {
		return nil, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.reads[at]; r != nil {
		r.takers++
		if r.takers == s.readers {
			s.forget(at, r)
		}
		return r, false
	}
	if s.bytes+at.part.Size > sharedBytes {
		return nil, false
	}
	r := &sharedRead{takers: 1, done: make(chan struct{})}
	r.expiry = time.AfterFunc(sharedTime, func() { s.drop(at, r) })
	s.reads[at] = r
	s.bytes += at.part.Size
	return r, true
}

func (s *shared) drop(at place, r *sharedRead) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget(at, r)
}

// forget needs the lock.
func (s *shared) forget(at place, r *sharedRead) {
	if s.reads[at] == r {
		r.expiry.Stop()
		delete(s.reads, at)
		s.bytes -= at.part.Size
	}
}
