package ingest

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// Frames turns the batches for other instances into frames, and their frames into batches.
type Frames struct {
	target
	pacer *Pacer
	free  *local.FreeList[*receivedBatch]
}

// framer is [Frames], as a frame that is being encoded uses them.
type framer interface {
	limit(peer string) int
	leftOut(h *vnode.Header, r rejectedEvent, asked bool)
	shortened(h *vnode.Header, v vnode.ID, to uint64)
}

func newFrames(to target, pacer *Pacer) *Frames {
	return &Frames{target: to, pacer: pacer, free: local.NewFreeList[*receivedBatch](2 * to.process.Capacity())}
}

// Of returns the frame of a message to a peer; nil if the message is no batch.
func (f *Frames) Of(message any, peer string) remote.Frame { return f.events.frame(message, peer, f) }

// limit returns the bytes of the largest frame that a peer takes.
func (f *Frames) limit(peer string) int { return f.peers.MaxFrame(peer) }

// leftOut reports an event that cannot be sent. It is asked if its sender waits for an answer.
func (f *Frames) leftOut(h *vnode.Header, r rejectedEvent, asked bool) {
	switch {
	case h.Lane != nil:
		f.deadLetters.TakeLettered(r)
	case asked:
		f.replies.Unsent(h, r.Vnode, r.Position, r.Err)
	default:
		f.deadLetters.TakeFrom("", []rejectedEvent{r})
	}
}

// shortened reports to the origin of a batch that only the events up to a position were sent. The
// origin sends the rest, as after a gap that the vnode reports.
func (f *Frames) shortened(h *vnode.Header, v vnode.ID, to uint64) {
	if h.Lane != nil { // its dealer asks the vnode how far it is
		f.replies.DeliverHere(vnode.Reply{Vnode: v, Round: h.Round})
		return
	}
	f.replies.DeliverHere(vnode.Reply{
		Kind: vnode.Gap, Vnode: v, Origin: h.Origin, Generation: h.Generation,
		Applied: to, Version: h.Version, Round: h.Round,
	})
}

// Receive delivers a batch of another instance to its vnode. If another instance owns the vnode, the
// batch is finished at once, and the owner reports its position to the sender.
func (f *Frames) Receive(from remote.Hello, frame []byte, done func()) error {
	received := f.free.Take()
	if received == nil {
		received = &receivedBatch{batch: f.events.newBatch(), free: f.free}
		received.batch.owner = received
	}
	received.from, received.done = from.Member, done

	b := received.batch
	bad, err := f.events.decode(frame, f.process.Capacity(), b)
	if err != nil {
		return err
	}
	if from.Client && b.IsSource() {
		return fmt.Errorf("%w: a batch of source %q from a client", wire.ErrMalformed, b.Origin)
	}
	b.Sender = from.Sender // the connection says who sends, never the frame

	// The vnode drops a batch whose sender may not speak for the origin, so nothing of it is rejected.
	if speaker := f.newest.SpeakerOf(b.Origin, b.Generation); speaker == 0 || speaker == from.Sender {
		f.deadLetters.TakeFrom(from.Member.Instance, bad)
	}
	f.pacer.deliver(b)
	return nil
}

// receivedBatch owns a batch of another instance while this instance uses it.
type receivedBatch struct {
	batch *batch
	from  vnode.Member
	done  func() // informs the sender; nil if that does not track the frame
	free  *local.FreeList[*receivedBatch]
}

// finish informs the sender and frees the batch for another use.
func (r *receivedBatch) finish(b *batch) {
	done := r.done // another connection may take r as soon as it is free
	b.reset()
	r.done = nil
	r.free.Put(r)
	if done != nil {
		done()
	}
}

// peerOf is [PeerOf].
//
//go:noinline // or each app would compile the free list of a receivedBatch
func peerOf(b *batch) *vnode.Member {
	if received, is := b.owner.(*receivedBatch); is {
		return &received.from
	}
	return nil
}
