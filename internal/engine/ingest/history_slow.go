package ingest

import (
	"cmp"
	"slices"

	"github.com/sheaf-go/sheaf/vnode"
)

// trickle holds the batches of a plain producer that wait for room in the window of a slow vnode, oldest first. To the rules they are under way. They are
// part of the history, which bounds them.
type trickle struct {
	batches []*batch
	bytes   int64
}

func keptOf(b *batch) *keptBatch {
	return b.owner.(*keptBatch) //nolint:forcetypeassert // the history makes no others
}

// trickles takes a batch that has to go to its vnode in parts, or after others that do, and reports whether it did.
func (h *history) trickles(b *batch) bool {
	v := b.vnode
	t := h.trickling[v]
	if t == nil {
		if b.len() <= h.slow.window(v)-h.flights.events[v] {
			return false
		}
		t = &trickle{}
		h.trickling[v] = t
	}
	for len(t.batches) > 0 && t.batches[0].Round < b.Round { // the new round has their events too
		h.dropFirst(t)
	}
	keptOf(b).flights++
	t.batches = append(t.batches, b.clone())
	t.bytes += h.events.bytesOf(b.len()) + keptOf(b).payload
	h.drip(v)
	return true
}

// drip sends as much of what waits for v as its window has room for.
func (h *history) drip(v vnode.ID) {
	t := h.trickling[v]
	if t == nil {
		return
	}
	for len(t.batches) > 0 {
		room, rest := h.slow.window(v)-h.flights.events[v], t.batches[0]
		if room <= 0 {
			return
		}
		part := rest.clone()
		if room >= rest.len() {
			h.post(keptOf(rest), part)
			h.dropFirst(t)
			continue
		}
		part.To = rest.position(room - 1)
		part.narrow(0, room)
		asks, _ := slices.BinarySearchFunc(rest.asks, part.To+1, func(a vnode.Ask, at uint64) int {
			return cmp.Compare(a.Position, at)
		})
		part.asks, rest.asks = rest.asks[:asks:asks], rest.asks[asks:]
		rest.From = part.To
		rest.narrow(room, rest.len())
		t.bytes -= h.events.bytesOf(room)
		h.post(keptOf(rest), part)
	}
	delete(h.trickling, v)
}

func (h *history) dropFirst(t *trickle) {
	b, k := t.batches[0], keptOf(t.batches[0])
	t.batches[0], t.batches, t.bytes = nil, t.batches[1:], t.bytes-h.events.bytesOf(b.len())-k.payload
	k.flights--
}
