package ingest

import (
	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// typedDealt implements [dealtEvents].
type typedDealt[K vnode.Key, E any] struct {
	app      *typedEvents[K, E]
	all      []typedBuffer[E] // by vnode
	to       recipients[K, E]
	batchLen int                 // events of a full buffer
	send     func(vnode.ID) bool // see [buffers.send]
}

// typedBuffer is a buffer with its events. Each event touches both, so they lie side by side.
type typedBuffer[E any] struct {
	run vnode.Run[E] // its base is that of the last part
	buffer
}

func (t *typedEvents[K, E]) newDealt(vnodes, batchLen int, send func(vnode.ID) bool) dealtEvents {
	return &typedDealt[K, E]{
		app: t, all: make([]typedBuffer[E], vnodes), to: t.recipients(vnodes),
		batchLen: batchLen, send: send,
	}
}

func (d *typedDealt[K, E]) buffer(v vnode.ID) *buffer { return &d.all[v].buffer }
func (d *typedDealt[K, E]) len(v vnode.ID) int        { return len(d.all[v].run.Items) }

func (d *typedDealt[K, E]) swap(v vnode.ID, with *batch) {
	run, b := &d.all[v].run, typedOf[E](with)
	run.Items, b.Items = b.Items, run.Items
}

func (d *typedDealt[K, E]) move(v vnode.ID, to, from, end int) {
	items := d.all[v].run.Items
	copy(items[to:], items[from:end])
}

func (d *typedDealt[K, E]) truncate(v vnode.ID, n int) {
	run := &d.all[v].run
	clear(run.Items[n:])
	run.Items = run.Items[:n]
}

func (d *typedDealt[K, E]) appendHashes(to []uint64, c chunk) ([]uint64, error) {
	return d.app.appendHashes(to, eventsOf[E](&c))
}

func (d *typedDealt[K, E]) recipientsOf(event any) []recipient {
	return d.app.recipientsOf(&d.to, *event.(*E))
}

func (d *typedDealt[K, E]) addAll(s *protocol.Stream, c chunk, hashes []uint64) (again uint64) {
	events := eventsOf[E](&c)
	for i := 0; i < len(hashes); {
		n := 0
		if !s.Replaying() {
			n = d.addSome(s, events[i:], hashes[i:], c.positions[i:], c.sizes[min(i, len(c.sizes)):])
		}
		if n == 0 {
			again += d.add(s, vnode.Of(hashes[i], len(d.all)), events[i], hashes[i], c.positions[i], c.size(i))
			n = 1
		}
		i += n
	}
	return again
}

// addSome adds the events of a chunk as long as their buffers are ready for them, and returns their
// number. The ends of the buffers are seldom in the processor's cache. So it first writes one word to
// each, which lets the misses overlap.
func (d *typedDealt[K, E]) addSome(s *protocol.Stream, events []E, hashes, positions []uint64, sizes []int64) (n int) {
	var places [64]*E
	for hashes = hashes[:min(len(hashes), len(places))]; n < len(hashes); n++ {
		b, at := &d.all[vnode.Of(hashes[n], len(d.all))], positions[n]
		if b.open != s || len(b.run.Items) >= min(d.batchLen, cap(b.run.Items)) || at-b.run.Base > vnode.MaxOffset {
			break
		}
		places[n] = reserve(&b.run, hashes[n], at)
		if sizes != nil {
			b.payload += sizes[n]
		}
	}
	for i, to := range places[:n] {
		*to = events[i]
	}
	return n
}

// reserve is [vnode.Run.Append] for an event that the caller stores afterwards. The run must have room for it.
func reserve[E any](r *vnode.Run[E], hash, position uint64) *E {
	r.Items = r.Items[:len(r.Items)+1]
	item := &r.Items[len(r.Items)-1]
	item.Slot = vnode.Slot(hash&^vnode.MaxOffset | (position - r.Base))
	return &item.Event
}

// add is addAll for one event, which refers to so many bytes.
func (d *typedDealt[K, E]) add(s *protocol.Stream, v vnode.ID, e E, hash, at uint64, size int64) (again uint64) {
	if !s.Takes(v, at) {
		return 0
	}
	b := &d.all[v]
	if b.open != s || len(b.run.Items) >= d.batchLen || at-b.run.Base > vnode.MaxOffset {
		d.beginPart(s, v, at)
	}
	b.run.Append(e, hash, at)
	b.payload += size
	if at <= s.High() {
		return 1
	}
	return 0
}

func (d *typedDealt[K, E]) addToAll(
	s *protocol.Stream, c chunk, see func(one chunk, keyless bool),
) (n int, again uint64, err error) {
	events := eventsOf[E](&c)
	for i := range events {
		to, err := d.to.of(events[i])
		if err != nil {
			return i, again, err
		}
		if see != nil {
			see(c.part(i, i+1), len(to) == 0)
		}
		for _, r := range to {
			again += d.add(s, r.vnode, events[i], r.hash, c.positions[i], c.size(i))
		}
	}
	return len(events), again, nil
}

func (d *typedDealt[K, E]) addBlank(s *protocol.Stream, v vnode.ID, at uint64) {
	d.beginPart(s, v, at)
	d.all[v].run.Append(*new(E), uint64(v), at)
}

// beginPart makes room for the event at a position. It sends a full buffer if there is credit; if
// not, the dealer stops after this chunk.
func (d *typedDealt[K, E]) beginPart(s *protocol.Stream, v vnode.ID, at uint64) {
	b := &d.all[v]
	if len(b.run.Items) >= d.batchLen {
		d.send(v)
	}
	b.open = s
	b.run.Base = at - 1
	b.parts = append(b.parts, lane.Part{
		Source: int32(s.Index()), First: int32(len(b.run.Items)), Base: at - 1, After: int64(s.CameAfter(at)),
	})
}
