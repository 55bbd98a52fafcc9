package vnode

// Batch is a run of events of one origin for one vnode. Within a process it is passed by reference: the sender must not use it
// until its owner has received it back from the vnode.
type Batch[E any] struct {
	Header
	Vnode ID
	Owner Owner[E]
	Dest  uint16 // destination, in the owner's own numbering
	Run[E]
	Asks []Ask // events whose sender waits for an answer, in ascending order; nearly always none
}

// Owner receives a batch back once for each delivery, in the turn of some vnode. It must return at once.
type Owner[E any] interface {
	Finish(b *Batch[E])
}

func (b *Batch[E]) finish()                 { b.Owner.Finish(b) }
func (b *Batch[E]) header() *Header         { return &b.Header }
func (b *Batch[E]) asks() []Ask             { return b.Asks }
func (b *Batch[E]) len() int                { return len(b.Items) }
func (b *Batch[E]) hashAt(i int) uint64     { return b.Items[i].Slot.Hash() }
func (b *Batch[E]) copyFrom(other anyBatch) { *b = *other.(*Batch[E]) }
func (b *Batch[E]) dropItems()              { b.Items = nil }

// locate returns the origin and the position of event i.
func (b *Batch[E]) locate(i int) (origin string, position uint64) {
	part := b.partWith(i)
	return part.Origin, part.Position(i)
}

// partWith returns a copy of the batch that has the origin of event i, and its positions.
func (b *Batch[E]) partWith(i int) Batch[E] {
	part := *b
	if b.Lane != nil {
		p := b.Lane.PartOf(i)
		part.Origin, part.Base, part.Lane = b.Lane.Table.Sources[p.Source].Name, p.Base, nil
	}
	return part
}

// letters returns the indexes of the items that are no events.
func (b *Batch[E]) letters() (all []int) {
	for i := 0; b.Lane != nil && i < len(b.Lane.Parts); i++ {
		if p := &b.Lane.Parts[i]; p.Letter != nil {
			all = append(all, int(p.First))
		}
	}
	return all
}

// Reset empties the batch's run, which then asks for nothing.
func (b *Batch[E]) Reset() {
	b.Run.Reset()
	b.Asks = nil
}

// Run is a list of events in the order of their positions. A source has one for each vnode, and fills them in turns: so they are small.
type Run[E any] struct {
	Base  uint64 // position from which the slots' offsets count
	Items []Item[E]
}

// Item is an event with its slot.
type Item[E any] struct {
	Slot  Slot
	Event E
}

// Slot holds bits 20 to 63 of the hash of an event's key, the only ones that a slice uses, and in bits 0 to 19 the event's
// position as an offset from the run's base.
type Slot uint64

const offsetBits = 20

// MaxOffset is the largest distance of a position from its run's base.
const MaxOffset = 1<<offsetBits - 1

// Hash returns the hash of the event's key, with bits 0 to 19 not set.
func (s Slot) Hash() uint64 { return uint64(s) &^ MaxOffset }

func (s Slot) offset() uint64 { return uint64(s) & MaxOffset }

// Append adds an event. Its position must be above the base, by at most [MaxOffset].
func (r *Run[E]) Append(e E, hash, position uint64) {
	r.Items = append(r.Items, Item[E]{Slot(hash&^MaxOffset | (position-r.Base)&MaxOffset), e})
}

// Position returns the position of event i.
func (r *Run[E]) Position(i int) uint64 { return r.Base + r.Items[i].Slot.offset() }

// Behind returns the index of the first event above a position.
func (r *Run[E]) Behind(at uint64) int {
	lo, hi := 0, len(r.Items)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if r.Position(mid) > at {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	return lo
}

// Reset empties the run for another use, and drops the references of its events.
func (r *Run[E]) Reset() {
	clear(r.Items)
	r.Base, r.Items = 0, r.Items[:0]
}
