package vnode

// deliverSource decides about a batch of one source. An instance sends none, but programs that run the rules of v0.1.0 themselves do.
func (r *Rules) deliverSource(h *Header) Step {
	switch {
	case h.Version > r.view.Assignment.Version:
		return r.hold()
	case h.Sender != r.view.ReaderOf(h.Origin):
		// A former reader may not know this assignment yet; once it does, it sends nothing. So a batch with this version is
		// forged.
		return Step{Foreign: h.Version == r.view.Assignment.Version}
	}
	at := r.appliedOf(h)
	if h.Version < r.steady {
		return Step{Reply: r.reply(Stale, h, at)}
	}
	if h.Barrier.IsZero() && h.To <= at {
		return Step{Reply: r.reply(Took, h, at)} // a question for this vnode's position, or a repeated batch
	}
	if r.wakes && !h.Barrier.IsZero() && h.Epoch > r.view.Epoch {
		r.stopped = true // until a record arrives
		return r.hold()
	}
	if !h.Barrier.IsZero() && r.raise(h.Barrier) && r.holding {
		step := r.hold()
		step.Release, r.holding = true, false
		return step
	}
	if r.stopped {
		return r.hold()
	}
	aligning := !r.open.IsZero()
	if aligning && r.got[h.Origin] && h.Barrier != r.open {
		return r.hold()
	}
	switch {
	case h.From > at:
		return Step{Reply: r.reply(Gap, h, at)}
	case !h.Barrier.IsZero() && at > h.To:
		return Step{Reply: r.reply(Ahead, h, at)}
	}
	step := r.take(h, at)
	if aligning && h.Barrier == r.open {
		r.got[h.Origin] = true
		r.align(&step)
	}
	return step
}
