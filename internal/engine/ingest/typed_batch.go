package ingest

import (
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// typedBatch joins a [batch] to the message that a vnode gets. It implements [items].
type typedBatch[E any] struct {
	plain batch
	typed vnode.Batch[E]
}

// link makes both halves point to each other, and returns the ordinary one.
func (b *typedBatch[E]) link() *batch {
	b.plain.Header, b.plain.items = &b.typed.Header, b
	b.typed.Owner = b
	return &b.plain
}

// typedOf returns the typed half of a batch.
func typedOf[E any](b *batch) *vnode.Batch[E] { return &b.items.(*typedBatch[E]).typed }

func (*typedEvents[K, E]) newBatch() *batch { return new(typedBatch[E]).link() }

func (*typedEvents[K, E]) newKept() *keptBatch {
	both := new(struct { // one allocation, since each Ask needs a batch
		kept  keptBatch
		batch typedBatch[E]
	})
	both.kept.batch = both.batch.link()
	return &both.kept
}

func (b *typedBatch[E]) len() int              { return len(b.typed.Items) }
func (b *typedBatch[E]) cap() int              { return cap(b.typed.Items) }
func (b *typedBatch[E]) position(i int) uint64 { return b.typed.Position(i) }
func (b *typedBatch[E]) behind(at uint64) int  { return b.typed.Behind(at) }
func (b *typedBatch[E]) narrow(from, to int)   { b.typed.Items = b.typed.Items[from:to:to] }
func (b *typedBatch[E]) clone() *batch         { return new(*b).link() }

func (b *typedBatch[E]) reset() {
	b.typed.Reset()
	b.plain.asks = nil
}

func (b *typedBatch[E]) message() any {
	b.typed.Vnode, b.typed.Dest, b.typed.Asks = b.plain.vnode, b.plain.dest, b.plain.asks
	return &b.typed
}

// Finish implements [vnode.Owner].
func (b *typedBatch[E]) Finish(*vnode.Batch[E]) { b.plain.owner.finish(&b.plain) }

// PeerOf returns the instance that has sent a batch; nil if that is this one.
func PeerOf[E any](b *vnode.Batch[E]) *vnode.Member { return peerOf(&b.Owner.(*typedBatch[E]).plain) }

func (t *typedEvents[K, E]) decode(frame []byte, vnodes int, into *batch) (bad []rejectedEvent, err error) {
	b := typedOf[E](into)
	err = wire.DecodeBatch(frame, t.Codec, vnodes, b, func(position uint64, err error) {
		if !b.Asked(position) {
			bad = append(bad, rejectedEvent{
				Vnode: b.Vnode, Origin: b.Origin, Generation: b.Generation, Position: position, Err: err,
			})
		}
	})
	into.vnode, into.asks = b.Vnode, b.Asks
	return bad, err
}

func (t *typedEvents[K, E]) frame(message any, peer string, from framer) remote.Frame {
	b, is := message.(*vnode.Batch[E])
	if !is {
		return nil
	}
	return &batchFrame[E]{peer: peer, from: from, frame: wire.BatchFrame[E]{
		Batch: b, Events: t.Codec, Letters: t.Letters,
		Shorten: func(b *vnode.Batch[E], to uint64) { from.shortened(&b.Header, b.Vnode, to) },
		Reject: func(b *vnode.Batch[E], i int, err error) {
			r := Untyped(vnode.RejectedOf(b, i, err))[0]
			from.leftOut(&b.Header, r, b.Asked(r.Position))
		},
	}}
}

// batchFrame is a batch that keeps to the limit of its receiver, which may become known only after
// the first try.
type batchFrame[E any] struct {
	frame wire.BatchFrame[E]
	peer  string
	from  framer
}

var _ remote.Tracked = (*batchFrame[int])(nil)

// Size implements [remote.Frame].
func (f *batchFrame[E]) Size() int { return f.frame.Size() }

// Done implements [remote.Tracked].
func (f *batchFrame[E]) Done() { f.frame.Done() }

// Append implements [remote.Frame].
func (f *batchFrame[E]) Append(b []byte) ([]byte, error) {
	frame := f.frame
	frame.Limit = f.from.limit(f.peer)
	return frame.Append(b)
}
