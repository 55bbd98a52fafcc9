package ingest

import (
	"context"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/vnode"
)

// sourceBatch is a batch of a source while it is in flight.
type sourceBatch[K vnode.Key, E any] struct {
	vnode.Batch[E]
	source *source[K, E]
	weight int64 // bytes that it takes of the credit
}

// Finish gives the batch back to its source, in a vnode's turn.
func (b *sourceBatch[K, E]) Finish(*vnode.Batch[E]) {
	s := b.source
	s.credit.end(b.Vnode, b.Dest, b.weight)
	s.inbox.Poke()
	b.Reset()
	s.free.Put(b)
}

// flush sends v's buffer once there is credit; a barrier needs none. When credit has run out, it waits until half is back, so
// that it does not wake for each batch that a vnode finishes.
func (s *source[K, E]) flush(ctx context.Context, v vnode.ID) {
	for ctx.Err() == nil && s.rules.Ready() {
		barrier := s.rules.BarrierDue(v)
		switch {
		case barrier:
		case s.watch.Late():
			s.wait(ctx, lateLook)
			continue
		case s.credit.spent(s.routing.Route().Dest[v]):
			s.awaitCredit(ctx, v)
			continue
		}
		if s.send(v); !barrier {
			return
		}
	}
}

// awaitCredit waits until half of the credit for v's instance is back, or a barrier is due.
func (s *source[K, E]) awaitCredit(ctx context.Context, v vnode.ID) {
	wait := s.process.Problems().LongWait("send events of source " + s.name)
	defer wait.End()
	defer s.credit.endWait()
	for ctx.Err() == nil && s.rules.Ready() && !s.rules.BarrierDue(v) {
		dest := s.routing.Route().Dest[v]
		if s.credit.halfBack(dest) {
			return
		}
		s.credit.beginWait(dest)
		s.wait(ctx, local.RepeatAfter)
		wait.GoesOn(func() string { return "the credit" + s.routing.ToDest(int(dest)) })
	}
}

// wait waits for a message, but not for long. Then it handles all messages and sends the barriers that are due.
func (s *source[K, E]) wait(ctx context.Context, most time.Duration) {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-s.inbox.Woken():
	case <-timer.C:
		s.resend()
	}
	s.attend()
}

// send sends v's next batch, if one is due: the events of its buffer up to the position that the rules name.
func (s *source[K, E]) send(v vnode.ID) {
	h, ok := s.rules.Flush(v)
	if !ok {
		return
	}
	b, run := s.fresh(), &s.buffers[v]
	b.Header, b.Vnode, b.Owner = h, v, b
	b.Run, run.Items = *run, b.Items // b.Items is empty
	run.Base = max(h.To, b.Base)     // keeps the offsets of later events small
	if len(b.Items) > 0 && b.Position(0) <= h.From {
		b.Items = slices.Delete(b.Items, 0, b.Behind(h.From)) // events that were read again, and are sealed by now
	}
	if n := b.Behind(h.To); n < len(b.Items) {
		for i := n; i < len(b.Items); i++ {
			run.Append(b.Items[i].Event, b.Items[i].Slot.Hash(), b.Position(i))
		}
		clear(b.Items[n:])
		b.Items = b.Items[:n]
	}
	var payload int64
	for i := 0; s.walker != nil && i < len(b.Items); i++ {
		payload += s.walker.Size(&b.Items[i].Event)
	}
	b.weight, s.buffered = weightOf[E](len(b.Items))+payload, max(0, s.buffered-payload)
	to := s.routing.Route()
	b.Dest = to.Dest[v]
	s.credit.begin(v, b.Dest, b.weight)
	if to.PIDs[v] == nil {
		b.Finish(&b.Batch) // v has no owner; the next one reports its position
		return
	}
	s.system.Send(to.PIDs[v], &b.Batch)
}

func (s *source[K, E]) fresh() *sourceBatch[K, E] {
	if b := s.free.Take(); b != nil {
		return b
	}
	return &sourceBatch[K, E]{source: s}
}

// resend sends batches again that had no answer for a long time. It is a safety net: within a process no message is lost, and
// a vnode that restarts reports its position. Vnodes with batches in flight are skipped: copies would only pile up, and
// barriers, which need no credit, without a bound while an instance is away (I8).
func (s *source[K, E]) resend() {
	if time.Since(s.heard) < resendAfter {
		return
	}
	s.heard = time.Now()
	s.sendAgain()
}

// sendAgain rewinds all vnodes with unanswered batches at once, except those with batches in flight. A vnode notices a
// missing batch only when it gets the next one. So after an instance was lost with batches in flight, separate rewinds
// would make the source read again from the same place, one after the other.
func (s *source[K, E]) sendAgain() {
	for _, v := range s.rules.Resend(s.credit.underWay) {
		s.buffers[v].Reset()
	}
}
