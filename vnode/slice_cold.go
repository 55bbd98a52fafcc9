package vnode

import (
	"slices"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/codec/deep"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/internal/tables/table"
)

// coldPart is what a slice has besides if its states may leave the memory; see package cold.
type coldPart struct {
	tableSet *cold.TableSet
	floor    link // of the newest table; zero if there is none
	absent   int  // about the keys that are only in tables
	captured int  // changed entries in the captures that are not sealed

	// The sizes of entries are estimates, from the recent captures and from samples.
	entries, bytes int
	heap           int // bytes to which an entry refers
	sampled        int // number of fresh entries at the last sample
}

// UseTables implements [cold.Slice].
func (s *untypedSlice[K, S]) UseTables(tableSet *cold.TableSet) {
	c := &coldPart{tableSet: tableSet}
	s.rowPages.absent = 0
	s.walker = deep.For[S]()
	for i, t := range tableSet.Tables() {
		h := t.Head()
		s.chain[i].table, s.chain[i].entries = t, int(h.Entries)
		c.floor, c.absent = s.chain[i], int(h.Keys)
		s.rowPages.absent = int(h.Pages)
		c.weigh(int(h.Entries), int(h.Size))
	}
	s.cold = c
}

// TableSet implements [cold.Slice].
func (s *untypedSlice[K, S]) TableSet() *cold.TableSet {
	if s.cold == nil {
		return nil
	}
	return s.cold.tableSet
}

// Footprint implements [cold.Slice].
func (s *untypedSlice[K, S]) Footprint(entries, bytes int) int {
	return entries*s.typed().slotBytes() + bytes
}

// Knows implements [cold.Slice].
func (s *untypedSlice[K, S]) Knows(key []byte) bool {
	k, err := s.ops.Decode(key)
	return err == nil && s.typed().knows(s.ops.Hash(k), k)
}

// AboveFloor implements [cold.Slice].
func (s *untypedSlice[K, S]) AboveFloor() (delta []byte, err error) {
	for _, p := range s.pages.list {
		for i := range p.slots {
			if e := &p.slots[i]; e.stamp.mark() > s.cold.floor.mark {
				if delta, err = s.typed().captureEntry(delta, e, 0); err != nil {
					return nil, err
				}
			}
		}
	}
	return delta, nil
}

func (s *Slice[K, S]) knows(hash uint64, k K) bool {
	_, _, found := s.pages.find(hash, k)
	return found
}

// spareWakeups makes Wake leave the keys that have a wake-up now.
func (s *Slice[K, S]) spareWakeups() {
	s.spared = map[K]bool{}
	for _, p := range s.pages.list {
		for i, at := range p.wakes {
			if at != 0 {
				s.spared[p.slots[i].key] = true
			}
		}
	}
}

func (s *Slice[K, S]) spareNone() { s.spared = nil }

// fetched is a key with its state, as a table has it.
type fetched[K Key, S any] struct {
	key   K
	state S
	wake  Millis
	size  int // of the entry
}

// admit enters a key as unchanged, and reports whether it did: what the memory knows of it is newer.
func (s *Slice[K, S]) admit(f *fetched[K, S]) bool {
	hash := s.ops.Hash(f.key)
	if s.knows(hash, f.key) {
		return false
	}
	p, i := s.pages.insert(s.ops, hash)
	p.slots[i] = entry[K, S]{tagOf(hash) | stampOf(loaded), f.key, f.state}
	s.setWake(p, i, f.wake)
	s.keys, s.cold.absent = s.keys+1, s.cold.absent-1
	if s.isPage(&p.slots[i].key) {
		s.rowPages.bring(1)
	}
	s.cold.tableSet.Brought(f.size)
	return true
}

// weigh records the size of some encoded entries. Older ones count half as much.
func (c *coldPart) weigh(entries, bytes int) {
	if entries > 0 {
		c.entries, c.bytes = c.entries/2+entries, c.bytes/2+bytes
	}
}

// encoded returns the usual size of an encoded entry.
func (c *coldPart) encoded() int { return c.bytes / max(1, c.entries) }

// sample measures the entry of a hash, whenever the fresh entries have doubled.
func (s *Slice[K, S]) sample(hash uint64) {
	c := s.cold
	if s.fresh <= 2*c.sampled || !s.refers() {
		return
	}
	e := s.entryWith(hash)
	if e == nil {
		return
	}
	size := 0
	if c.sampled = s.fresh; s.walker != nil {
		size = int(s.walker.Size(&e.state))
	}
	if s.ops.kind == keyString {
		size += len(s.ops.text(&e.key))
	}
	if c.heap == 0 {
		c.heap = size
	}
	c.heap += (size - c.heap) / 8
}

// refers reports whether entries have memory besides their slots.
func (s *Slice[K, S]) refers() bool { return s.walker != nil || s.ops.kind == keyString }

// slotBytes returns the memory of an entry in the pages, which are about half full.
func (s *Slice[K, S]) slotBytes() int { return 2 * int(unsafe.Sizeof(entry[K, S]{})) }

// entryBytes estimates the memory of an entry.
func (s *Slice[K, S]) entryBytes() int {
	if !s.refers() {
		return s.slotBytes()
	}
	return s.slotBytes() + max(s.cold.heap, s.cold.encoded())
}

// broughtBytes estimates the memory of an entry that comes from the tables, which may have larger ones than those that change.
func (s *Slice[K, S]) broughtBytes() int {
	if !s.refers() {
		return s.slotBytes()
	}
	return max(s.entryBytes(), s.slotBytes()+s.cold.tableSet.EntryBytes())
}

// room returns the number of entries that fit in the vnode's share of the memory.
func (s *Slice[K, S]) room() int {
	l := s.cold.tableSet.Limits()
	if l.Keys != 0 {
		return max(0, l.Keys)
	}
	return l.Share / s.entryBytes()
}

// used counts the entries in memory, with the tombstones.
func (s *Slice[K, S]) used() (n int) {
	for _, p := range s.pages.list {
		n += p.used
	}
	return n
}

// use estimates the bytes in memory.
func (s *Slice[K, S]) use() cold.Use {
	each := int64(s.entryBytes())
	return cold.Use{Held: each * int64(s.keys), Fresh: each * int64(s.fresh), Captured: each * int64(s.cold.captured), Each: int64(s.broughtBytes())}
}

// captureCold is Capture for a slice with a table set. If it returns a flush, the delta is only a part
// of what is stored.
func (s *Slice[K, S]) captureCold(
	delta []byte, reach, now Epoch, aim cold.Aim,
) (out []byte, t Taken, f *cold.Flush, err error) {
	c, z, fresh := s.cold, s.Sizes(), s.fresh
	above := cold.Above{Entries: z.Changed, Bytes: z.Changed * max(c.heap, c.encoded()), Room: s.room()}
	for _, l := range s.chain[len(c.tableSet.Tables()):] {
		above.Entries, above.Bytes = above.Entries+l.entries, above.Bytes+l.bytes
	}
	above.Entries = max(above.Entries, c.captured+fresh)
	flushes := c.tableSet.Flushes(uint64(now), above, aim)
	if flushes || reach < c.floor.epoch {
		reach = c.floor.epoch
	}
	if out, t, err = s.Capture(delta, reach, now); err != nil {
		return out, t, nil, err
	}
	c.captured, c.sampled = min(c.captured+fresh, s.used()), 0
	if c.weigh(t.Entries, len(out)); flushes {
		f = flushNewest(&s.sliceFacts, c.tableSet.Keeps(uint64(now), len(out), aim), &t)
	}
	return out, t, f, nil
}

// flushNewest makes the newest capture replace all slices above the lowest tables.
func flushNewest(s *sliceFacts, keep int, t *Taken) *cold.Flush {
	tableSet, below := s.cold.tableSet, link{}
	if keep > 0 {
		below = s.chain[keep-1]
	}
	draft := table.Draft{Older: tableSet.Tables()[keep:], Base: keep == 0, Keys: lenOf(s), Block: tableSet.Limits().Block}
	draft.Entities = s.rowPages.expected
	draft.Pages = pagesOf(s)
	f := &cold.Flush{Draft: draft}
	f.Receipts, _ = appendReceipts(s, nil, below.mark)
	t.From, t.Deeper = below.epoch, keep < len(s.chain)
	p := &s.pending[len(s.pending)-1]
	p.from, p.flush = t.From, f
	return f
}

// linkTable completes the link of a flush that is sealed.
func linkTable(s *sliceFacts, p *pendingLink) {
	keys, pages := p.flush.Keys, p.flush.Pages
	if p.table, p.entries, p.bytes = p.flush.Table(), 0, 0; p.table != nil {
		p.entries, p.needed, keys = int(p.table.Head().Entries), true, int(p.table.Head().Keys)
		pages = int(p.table.Head().Pages)
	}
	s.cold.absent += keys - p.flush.Keys
	s.rowPages.absent += pages - p.flush.Pages
}

// sealedCold finds the floor of the new chain, and frees memory.
func (s *Slice[K, S]) sealedCold() {
	c := s.cold
	var tables table.Stack
	for c.floor = (link{}); len(tables) < len(s.chain) && s.chain[len(tables)].table != nil; {
		c.floor = s.chain[len(tables)]
		tables = append(tables, c.floor.table)
	}
	if c.tableSet.Stand(tables); len(tables) == 0 {
		c.absent = 0
		s.rowPages.absent = 0
	}
	if len(s.pending) > 0 { // that capture may replace the newest table by a delta, which needs all entries above the older floor
		return
	}
	c.captured = 0
	if used, room := s.used(), s.room(); len(tables) > 0 && 4*used > 3*room {
		s.evict(used - room/2)
	}
}

// age orders entries by their last change, and those of one capture by chance.
func (t stamp) age() uint64 { return uint64(t.mark())<<8 | uint64(t>>56) }

// evict removes about n entries up to the floor, those first that have not changed for the longest time.
func (s *Slice[K, S]) evict(n int) {
	c := s.cold
	leaves := func(t stamp) bool { return t != none && t.mark() <= c.floor.mark }
	stride, seen, ages := 1+s.used()/256, 0, make([]uint64, 0, 257)
	for _, p := range s.pages.list {
		for i := range p.slots {
			if t := p.slots[i].stamp; leaves(t) {
				if seen%stride == 0 {
					ages = append(ages, t.age())
				}
				seen++
			}
		}
	}
	if seen == 0 {
		return
	}
	youngest := nthLowest(ages, n/stride)
	for _, p := range s.pages.list {
		for i := range p.slots {
			for e := &p.slots[i]; leaves(e.stamp) && e.stamp.age() <= youngest; {
				if !e.stamp.deleted() {
					s.countEvicted(&e.key)
				}
				p.remove(uint32(i)) // may move another entry into slot i
			}
		}
	}
	s.pages.shrink()
}

func (s *Slice[K, S]) countEvicted(k *K) {
	s.keys--
	s.cold.absent++
	if s.isPage(k) {
		s.rowPages.bring(-1)
	}
}

// nthLowest returns the number that has index n in ascending order, or else the highest.
//
//go:noinline // or each app would compile the sort
func nthLowest(all []uint64, n int) uint64 {
	slices.Sort(all)
	return all[min(n, len(all)-1)]
}
