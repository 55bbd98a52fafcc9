package ingest

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/vnode"
)

// deal distributes the events of a chunk to the buffers of the vnodes, which are sent when they are full.
func (s *source[K, E]) deal(ctx context.Context) {
	if s.ahead == nil || s.ahead.at != s.rules.At() {
		s.hangUp() // the position moved back
		return
	}
	if len(s.hashes) == 0 && s.keysOf == nil {
		s.hash()
	}
	switch replays := s.rules.Replaying(); {
	case s.keysOf != nil:
		s.dealToAll(ctx)
	case replays:
		s.dealAgain(ctx)
	default:
		s.dealOut(ctx)
	}
	s.tellReplay()
	if len(s.chunk.events) == 0 && s.ahead != nil {
		s.ahead.giveBack(s.taking)
	}
	if s.dealt++; s.dealt%yieldChunks == 0 {
		runtime.Gosched()
	}
}

// hash hashes the keys of the chunk before any event is distributed: in a loop of hashes alone, the processor works on many
// at once. It stops before an event with an invalid key, and rejects that event once it is the first.
func (s *source[K, E]) hash() {
	s.hashes = s.space[:0]
	defer func() {
		if x := recover(); x != nil {
			s.reject(fmt.Errorf("the key function panicked: %v", x))
		}
	}()
	for i := range s.chunk.events {
		key := s.keyOf(s.chunk.events[i])
		if s.checks {
			if err := s.keys.Check(key); err != nil {
				s.reject(err)
				return
			}
		}
		s.hashes = append(s.hashes, s.keys.Hash(key))
	}
}

// reject rejects the first event of the chunk and skips it. It does nothing while events before the bad one are still to be
// distributed. An event that is read again is skipped without another report.
func (s *source[K, E]) reject(err error) {
	if len(s.hashes) > 0 {
		return
	}
	if at := s.chunk.positions[0]; at > s.rules.High() {
		s.deadLetters.Rejected(vnode.Rejected[E]{Origin: s.name, Position: at, Event: s.chunk.events[0], Err: err})
	}
	s.advance(1)
}

// dealOut distributes events until a buffer is full. It sends that buffer, and the next call continues with the rest of the
// chunk.
func (s *source[K, E]) dealOut(ctx context.Context) {
	events, positions, capacity := s.chunk.events, s.chunk.positions, uint64(len(s.buffers))
	for i, hash := range s.hashes {
		v := hash & s.mask
		if s.mask == 0 {
			v = hash % capacity
		}
		b, at := &s.buffers[v], positions[i]
		if (len(b.Items) >= s.batch || at-b.Base > vnode.MaxOffset) && !s.makeRoom(ctx, vnode.ID(v), i, at) {
			return
		}
		b.Append(events[i], hash, at)
	}
	s.advance(len(s.hashes))
}

// makeRoom handles the rare cases before event i is appended: it sends a full buffer, or gives an empty one a new base. It
// returns true if the event can be appended.
func (s *source[K, E]) makeRoom(ctx context.Context, v vnode.ID, i int, at uint64) bool {
	b := &s.buffers[v]
	if len(b.Items) == 0 {
		b.Base = at - 1
		return true
	}
	s.advance(i)
	s.flush(ctx, v)
	return false
}

// dealAgain distributes events that were read before to the vnodes that need them again.
func (s *source[K, E]) dealAgain(ctx context.Context) {
	for i, hash := range s.hashes {
		v, at := vnode.Of(hash, len(s.buffers)), s.chunk.positions[i]
		if !s.rules.Takes(v, at) {
			continue
		}
		b := &s.buffers[v]
		if (len(b.Items) >= s.batch || at-b.Base > vnode.MaxOffset) && !s.makeRoom(ctx, v, i, at) {
			return
		}
		s.again.count(at <= s.rules.High())
		b.Append(s.chunk.events[i], hash, at)
	}
	s.advance(len(s.hashes))
}

// advance drops the first n events of the chunk, which were distributed.
func (s *source[K, E]) advance(n int) {
	if n == 0 {
		return
	}
	c := &s.chunk
	s.rules.See(s.times.past(c.events[:n]))
	s.from.trail.add(c.positions[:n])
	s.ahead.at = c.positions[n-1]
	c.events, c.positions, s.hashes = c.events[n:], c.positions[n:], s.hashes[min(n, len(s.hashes)):]
	s.rules.Advance(s.ahead.at)
}

// replay measures how a source sends events again.
type replay struct {
	began  time.Time
	events uint64
}

// count counts an event if it is sent again.
func (r *replay) count(again bool) {
	if !again {
		return
	}
	if r.events == 0 {
		r.began = time.Now()
	}
	r.events++
}

// tellReplay adds a replay to the timeline once it is over.
func (s *source[K, E]) tellReplay() {
	if s.again.events > 0 && !s.rules.Replaying() {
		s.meters.AddReplayed(s.again.events)
		s.process.Timeline().Note(s.again.began, api.StepReplay, "%d events of source %s up to %d", s.again.events, s.name, s.rules.High())
		s.again = replay{}
	}
}
