package protocol_test

import (
	"math"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/vnode"
)

// A lane may stall, as a connection does: it loses nothing and keeps its order, but its batches arrive many records later. By then their
// dealer may have given a source to another one.

// stalledLane holds the batches of a lane that is stalled.
type stalledLane struct {
	until   time.Duration
	batches []*simBatch
}

// ship sends a batch, unless its lane is stalled.
func (d *simDealer) ship(b *simBatch) {
	w, stalled := d.p.w, &d.stalled[b.vnode]
	if stalled.until == 0 && !w.quiet && w.clustered() && len(b.events) > 0 && w.chance(.005) {
		w.sayf("STALL the lane of %s to v%d", w.who(d.p.self), b.vnode)
		w.count("stalled lane")
		stalled.until = w.now + time.Duration(20+w.r.IntN(80))*turn
		d.handOver(d.view.Sources[b.header.Lane.Parts[0].Source])
	}
	if stalled.until == 0 {
		d.p.send(b)
		return
	}
	stalled.batches = append(stalled.batches, b)
}

// handOver gives a source back while the dealer goes on with others. Its log answers nobody for a while, so the next reader may name a low cut.
func (d *simDealer) handOver(source string) {
	p, w := d.p, d.p.w
	reads := 0
	for _, reader := range d.view.Readers {
		if reader == p.sender {
			reads++
		}
	}
	if o := w.origin(source); reads < 2 || o.pushes || o == sentOrigin || p.asked[source] {
		return
	}
	w.count("handed over")
	w.silent[source] = w.now + 60*turn
	p.giveBack(source, false)
}

// resumeLanes sends the batches of the lanes whose stall is over.
func (d *simDealer) resumeLanes() {
	for v, stalled := range d.stalled {
		if stalled.until <= d.p.w.now {
			d.stalled[v] = stalledLane{}
			d.p.send(stalled.batches...)
		}
	}
}

// decide passes a batch to the rules of the vnode. Some mutations change what the rules see.
func (n *simVnode) decide(b *simBatch) vnode.Step {
	h := &b.header
	if h.Lane == nil {
		return n.rules.Deliver(h)
	}
	switch n.p.w.mutation {
	case sealUnawaited:
		h.Epoch = 0
	case oldRests, oldBases, sentAgain:
		if !h.Barrier.IsZero() {
			h.Epoch = 0
		}
	case barrierAnywhere:
		if h.Lane.Barrier {
			h.From = 0
		}
	case formerReader:
		sources := n.view.Lanes.Sources
		defer copy(sources, slices.Clone(sources))
		for i := range sources {
			if h.Version < n.view.Assignment.Version {
				sources[i].Reader = uint64(h.Sender)
			}
		}
	}
	step := n.rules.Deliver(h)
	if step.Apply {
		n.rounds[h.Sender] = h.Round
	}
	return step
}

// misalign makes the vnode count the barriers of all dealers with the first one.
func (n *simVnode) misalign(first vnode.Header) {
	for _, dealer := range n.view.Lanes.Dealers {
		h := first
		h.Sender, h.From, h.To = vnode.Sender(dealer), 0, 0
		h.Round, h.Lane = n.rounds[h.Sender], &lane.Load{Barrier: true, Cuts: endlessCuts(n.view)}
		if n.rules != nil && h.Sender != first.Sender {
			n.do(n.rules.Deliver(&h), &simBatch{vnode: n.id, header: h})
		}
	}
}

// endlessCuts returns cuts that no vnode is beyond.
func endlessCuts(view *vnode.View) (cuts []lane.Mark) {
	for i := range view.Sources {
		cuts = append(cuts, lane.Mark{Source: i, At: math.MaxUint64})
	}
	return cuts
}

// applyLane applies the events of a dealer's batch that are new.
func (n *simVnode) applyLane(b *simBatch, lanes *lane.Receiver) {
	l := b.header.Lane
	for i, part := range l.Parts {
		source, at := l.Table.Sources[part.Source], b.events[i].position
		above := lanes.Take(l, int(part.Source), at)
		n.p.w.oracle.continues(n, source, at)
		n.apply(&simBatch{header: vnode.Header{Origin: source.Name}, events: b.events[i : i+1]}, above)
	}
}
