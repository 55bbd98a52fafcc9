package table

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/rows"
)

// blockBytes is the usual size of a block: a page of the disk.
const blockBytes = 4 << 10

// Draft is the content of a new table. Of several entries of a key, the newest counts.
type Draft struct {
	Older    Stack
	Deltas   [][]byte // above Older, oldest first; their receipts are left out
	Receipts []byte   // a delta
	Base     bool     // nothing lies below the table, so it needs no tombstones
	Keys     int      // see [Head]; a base counts its own
	Pages    int      // likewise
	Entities bool     // the keys are those of entities, so some may be pages

	// Convert, if set, returns what is stored in the place of an entry with a state.
	Convert func(*Entry) ([]byte, error)
	Block   int // bytes of a block; 0 for the usual size
}

func (d *Draft) isPage(e *Entry) bool { return d.Entities && !e.Receipt && rows.IsPage(e.Key) }

// EstimateKeys sets Keys and Pages for deltas above a table, which has most of their keys too.
func (d *Draft) EstimateKeys(below *Table) {
	var pages, others int
	for _, delta := range d.Deltas {
		_ = each(delta, func(e *Entry) error { // Build names the fault
			if d.isPage(e) {
				pages++
			} else {
				others++
			}
			return nil
		})
	}
	d.Pages = max(pages, int(below.head.Pages))
	d.Keys = d.Pages + max(others, int(below.head.Keys-below.head.Pages))
}

// Build returns the bytes of the table, and none if it has no entries.
func (d Draft) Build(ctx context.Context) ([]byte, Head, error) {
	m, err := newMerger(d.Older, d.Deltas)
	if err != nil {
		return nil, Head{}, err
	}
	b := &builder{limit: cmp.Or(d.Block, blockBytes) - frameHeader, filter: newFilter(m.entries)}
	b.head = Head{Soonest: Never, Keys: int32(d.Keys), Pages: int32(d.Pages)}
	b.out = make([]byte, 0, m.size+m.size/64+len(d.Receipts)+len(b.filter)+1<<10)
	var pages int32
	err = m.run(ctx, func(hash uint64, e *Entry) (err error) {
		if d.isPage(e) && !e.Deleted {
			pages++
		}
		switch entry := e.Bytes; {
		case e.Deleted && d.Base:
		case e.Deleted || d.Convert == nil:
			b.add(hash, entry, e.Wake)
		default:
			if entry, err = d.Convert(e); err == nil {
				b.add(hash, entry, e.Wake)
			}
		}
		return err
	})
	if err != nil {
		return nil, Head{}, err
	}
	if d.Base {
		b.head.Keys = int32(b.head.Entries)
		b.head.Pages = pages
	}
	return b.finish(d.Receipts), b.head, nil
}

// builder takes entries in the order of a table.
type builder struct {
	limit  int // of the entries of a block
	out    []byte
	index  index
	filter filter
	head   Head

	block       []byte // entries of the open block
	first, last uint64 // their hashes
	soonest     int64
}

func (b *builder) add(hash uint64, entry []byte, wake int64) {
	if len(b.block)+len(entry) > b.limit && hash != b.last {
		b.endBlock()
	}
	if len(b.block) == 0 {
		b.first, b.soonest = hash, Never
	}
	if wake != 0 {
		b.soonest = min(b.soonest, wake)
	}
	b.filter.add(hash)
	b.block, b.last = append(b.block, entry...), hash
	b.head.Entries++
}

func (b *builder) endBlock() {
	if len(b.block) == 0 {
		return
	}
	begin, le := len(b.out), binary.LittleEndian
	b.out = appendFrames(b.out, b.block)
	b.index = le.AppendUint64(le.AppendUint64(b.index, b.first), xxh3.Hash(b.out[begin:]))
	b.index = le.AppendUint32(le.AppendUint64(b.index, uint64(b.soonest)), uint32(len(b.out)))
	b.head.Size, b.head.Soonest = b.head.Size+int64(len(b.block)), min(b.head.Soonest, b.soonest)
	b.block = b.block[:0]
}

func (b *builder) finish(receipts []byte) []byte {
	b.endBlock()
	h, le := &b.head, binary.LittleEndian
	if h.Size, h.Entries = h.Size+int64(len(receipts)), h.Entries+int64(Count(receipts)); h.Entries == 0 {
		return nil
	}
	out := appendFrames(b.out, receipts)
	h.Blocks, h.Receipts, h.Filter, h.Index = int64(len(b.out)), int64(len(out)-len(b.out)), int64(len(b.filter)), int64(len(b.index))
	h.ReceiptsSum, h.FilterSum, h.IndexSum = xxh3.Hash(out[h.Blocks:]), xxh3.Hash(b.filter), sha256.Sum256(b.index)
	out = le.AppendUint32(le.AppendUint32(out, skippedMagic), uint32(h.Filter+h.Index))
	return append(append(out, b.filter...), b.index...)
}
