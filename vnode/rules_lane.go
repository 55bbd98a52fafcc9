package vnode

import (
	"slices"

	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// deliverLane decides about a batch of a dealer; see package lane.
func (r *Rules) deliverLane(h *Header) Step {
	l, dealer := h.Lane, uint64(h.Sender)
	switch {
	case l == nil:
		return Step{Foreign: true}
	case h.Version > r.view.Assignment.Version:
		return r.hold()
	case !slices.Contains(r.view.Lanes.Dealers, dealer):
		return Step{Foreign: h.Version == r.view.Assignment.Version} // a former dealer sends nothing once it knows this version
	case h.Epoch > r.view.Epoch: // it omits events that are sealed and may be missing here (I4), and wake-ups may have to run first (I14)
		return r.hold()
	case r.raise(h.Barrier) && r.holding:
		r.holding = false
		return Step{Hold: true, Release: true}
	case h.Round == AnyRound:
		return r.deliverIdle(h)
	case r.stopped, !r.open.IsZero() && slices.Contains(r.dealers, h.Sender):
		return r.hold()
	case !r.lanes.Reads(dealer, h.Version, l):
		return Step{Reply: r.positions(Stale, h)}
	case !r.lanes.Follows(dealer, h.Round, h.From, h.To, l.Assumes):
		return Step{Reply: r.positions(Gap, h)}
	}
	step := Step{Apply: true, Lanes: r.lanes, Reply: r.reply(Took, h, h.To)}
	if l.Asks {
		step.Reply = r.positions(Took, h)
	}
	if l.Barrier {
		r.countBarrier(h, &step)
	}
	return step
}

// deliverIdle decides about the barrier of a lane whose events are all sealed. It may be repeated, and
// nobody waits for a reply.
func (r *Rules) deliverIdle(h *Header) Step {
	var step Step
	if !slices.Contains(r.dealers, h.Sender) {
		r.countBarrier(h, &step)
	}
	return step
}

// countBarrier counts a barrier of the open attempt, unless the vnode has events after its cuts (I5).
func (r *Rules) countBarrier(h *Header, step *Step) {
	switch l := h.Lane; {
	case r.open.IsZero() || h.Barrier != r.open:
	case r.lanes.Beyond(uint64(h.Sender), l.Cuts):
		step.Reply = r.positions(Ahead, h)
	default:
		r.dealers = append(r.dealers, h.Sender)
		r.relayed = r.relayed || slices.ContainsFunc(l.Cuts, r.isRelayed)
		lane.TimeOf(r.lanes).Hear(*lane.BarrierTime(l))
		r.align(step)
	}
}

// isRelayed reports whether a cut of the open attempt holds sent events that no record has.
func (r *Rules) isRelayed(cut lane.Mark) bool {
	sources := r.view.Lanes.Sources
	return cut.Source < len(sources) && sources[cut.Source].Log == layout.Sent && cut.At > r.view.SentThrough
}

// losesRelayed reports whether a newer record has a new assignment, and lacks events that were relayed
// to this activation. Others will have their positions (I18).
func (r *Rules) losesRelayed(w *View) bool {
	at, _ := r.lanes.At(layout.Sent)
	return w.Assignment.Version != r.view.Assignment.Version && at > w.SentThrough
}

// positions returns a reply that tells a dealer how far the vnode is in its sources.
func (r *Rules) positions(kind ReplyKind, h *Header) Reply {
	reply := r.reply(kind, h, h.To)
	reply.Barrier, reply.Seen = h.Barrier, r.lanes.Positions(uint64(h.Sender))
	return reply
}
