package work

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// The stored form, from format 11 on. A number is a varint, which is signed only for an Order. A text has its
// length before it.
//
//	the work   how many orders it has used, its drafts if it has any, and then a part for each place that is not
//	           empty, by their numbers
//	a part     the place, the number of its items in the state, and these
//	           for a shelf, then the number of its rows, and unless that is 0 the rest of their summary
//	           for the review, instead of all that its Due, and a [waiters.Review] as a text
//	an item    a bit for each of its fields that is set, and then its Due and these fields
//	a summary  its bytes, the Due of the first row, and its timers; its inputs, and its halted lines, each after
//	           their number
//	a row      its place, and the item
//
// drafts_codec.go has the part of the drafts.

var errMalformed = errors.New("the pending work of an entity is malformed")

func (w *Work) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(w.orders))
	if w.HasDrafts() {
		dst = appendDrafts(dst, w.drafts)
	}
	for p := Timers; p <= lastPlace; p++ {
		all := w.In(p)
		switch {
		case p == Review && w.HasReview():
			dst = varint.AppendText(w.reviewDue.append(append(dst, byte(p))), w.review.Encode())
		case len(all) > 0 || w.Rows(p) > 0:
			dst = binary.AppendUvarint(append(dst, byte(p)), uint64(len(all)))
			for i := range all {
				dst = all[i].append(dst)
			}
			if p.isShelf() {
				dst = w.appendSummary(dst, p)
			}
		}
	}
	return dst
}

func decode(src []byte) (*Work, error) {
	r := varint.NewReader(src)
	w := &Work{orders: int64(r.Uint()), waiting: noWaiting}
	if HasDraftsIn(src) {
		w.own(Place(r.Uint()))
		w.drafts = readList(&r, (*Draft).read)
	}
	for last := Place(0); r.Len() > 0 && !r.Failed(); {
		p := Place(r.UpTo(uint64(lastPlace)))
		if !r.Check(p > last) {
			break
		}
		last = p
		w.own(p)
		switch p {
		case Review:
			w.reviewDue = readDue(&r)
			w.review = waiters.ParseReview(r.Text())
		default:
			w.readPlace(&r, p)
		}
	}
	if r.Failed() || len(w.holder) > 1 || w.HasResting() != w.HasReview() {
		return nil, errMalformed
	}
	return w, nil
}

func (w *Work) readPlace(r *varint.Reader, p Place) {
	const smallestItem = 3
	all := make([]Item, r.Count(smallestItem))
	for i := range all {
		all[i].read(r, p)
		r.Check(i == 0 || all[i-1].due.isBefore(all[i].due))
		if p == Queue {
			w.queued.add(&all[i], 1)
		}
	}
	*w.itemsOf(p) = all
	if p.isShelf() {
		w.readSummary(r, p)
	}
}

func (d Due) append(dst []byte) []byte {
	return binary.AppendVarint(binary.AppendUvarint(dst, uint64(d.At)), d.Order)
}

func readDue(r *varint.Reader) Due {
	at, zigzag := r.Uint(), r.Uint()
	return Due{int64(at), int64(zigzag>>1) ^ -int64(zigzag&1)}
}

// The bits of an item's fields, from the lowest. The fields follow in the same order.
const (
	hasName = 1 << iota
	hasBody
	hasHead
	hasTo
	hasTimer
	hasCall
	hasSince
	hasLine
	hasFault
	hasTries
	runs // of a step; it has no bytes
)

func (x *Item) append(dst []byte) []byte {
	var bits uint64
	for i, isSet := range [...]bool{
		x.name != "", x.body != nil, len(x.head) > 0, x.to != "", x.timer != 0, x.call != "", x.since != 0,
		x.line != "", x.fault != "", x.tries != 0, x.isRunning,
	} {
		if isSet {
			bits |= 1 << i
		}
	}
	dst = x.due.append(binary.AppendUvarint(dst, bits))
	dst = appendTextIf(dst, bits&hasName, x.name)
	dst = appendTextIf(dst, bits&hasBody, x.body)
	dst = appendTextIf(dst, bits&hasHead, x.head)
	dst = appendTextIf(dst, bits&hasTo, x.to)
	dst = appendNumberIf(dst, x.timer)
	dst = appendTextIf(dst, bits&hasCall, x.call)
	dst = appendNumberIf(dst, uint64(x.since))
	dst = appendTextIf(dst, bits&hasLine, x.line)
	dst = appendTextIf(dst, bits&hasFault, x.fault)
	return appendNumberIf(dst, uint64(x.tries))
}

func appendTextIf[T string | []byte](dst []byte, bit uint64, text T) []byte {
	if bit == 0 {
		return dst
	}
	return varint.AppendText(dst, text)
}

func appendNumberIf(dst []byte, n uint64) []byte {
	if n == 0 {
		return dst
	}
	return binary.AppendUvarint(dst, n)
}

// read fills a zero item, which shares no memory with the input afterwards.
func (x *Item) read(r *varint.Reader, p Place) {
	bits := r.UpTo(2*runs - 1)
	text := func(bit uint64) []byte {
		if bits&bit == 0 {
			return nil
		}
		return r.Text()
	}
	number := func(bit uint64) uint64 {
		if bits&bit == 0 {
			return 0
		}
		return r.Uint()
	}
	x.place = p
	x.due = readDue(r)
	x.name = string(text(hasName))
	x.body = bytes.Clone(text(hasBody))
	x.head = bytes.Clone(text(hasHead))
	x.to = string(text(hasTo))
	x.timer = number(hasTimer)
	x.call = string(text(hasCall))
	x.since = int64(number(hasSince))
	x.line = string(text(hasLine))
	x.fault = string(text(hasFault))
	x.tries = uint32(number(hasTries))
	x.isRunning = bits&runs != 0
}

func (w *Work) appendSummary(dst []byte, p Place) []byte {
	s := w.shelfOf(p).rows
	if s == nil {
		return append(dst, 0)
	}
	dst = s.first.append(s.Amount.append(dst))
	dst = binary.AppendUvarint(dst, uint64(s.timers))
	dst = binary.AppendUvarint(dst, uint64(len(s.inputs)))
	for _, in := range s.inputs {
		dst = in.append(varint.AppendText(dst, in.name))
	}
	if p != Behind {
		return append(dst, 0) // it has no lines
	}
	dst = binary.AppendUvarint(dst, uint64(len(w.halted)))
	for _, line := range w.halted {
		dst = varint.AppendText(dst, line)
	}
	return dst
}

func (a Amount) append(dst []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, uint64(a.Count)), uint64(a.Bytes))
}

func (w *Work) readSummary(r *varint.Reader, p Place) {
	const most = 1 << 40
	size := func() int { return int(r.UpTo(most)) }
	count := size()
	if count == 0 {
		return
	}
	s := &summary{Amount: Amount{count, size()}, first: readDue(r), timers: size()}
	for range r.Count(1) {
		s.inputs = append(s.inputs, input{string(r.Text()), Amount{size(), size()}})
	}
	w.shelfOf(p).rows = s

	halted := r.Count(1)
	if !r.Check(halted == 0 || p == Behind) {
		return
	}
	for range halted {
		w.halted = append(w.halted, string(r.Text()))
	}
}

func (x *Item) encodeRow() []byte {
	const smallFields = 96
	return x.append(append(make([]byte, 0, smallFields+len(x.body)+len(x.head)), byte(x.place)))
}

func decodeRow(value []byte) (x Item, err error) {
	r := varint.NewReader(value)
	x.read(&r, Place(r.UpTo(uint64(lastPlace))))
	if !r.Done() || !x.place.isShelf() {
		return x, fmt.Errorf("%w: %w", errMalformed, rows.ErrDamaged)
	}
	return x, nil
}

func mustDecodeRow(value []byte) Item {
	x, err := decodeRow(value)
	if err != nil {
		panic(err)
	}
	return x
}
