package vnode

// release delivers the held batches again, oldest first.
func (a *actorCore) release() {
	a.held, a.queue = nil, append(a.held, a.queue...)
	a.drain()
}

// pausedStep is a step that waits for its keys, or for a place at the gate.
type pausedStep struct {
	Step
	batch anyBatch
}

// pauses reports whether the vnode waits. Nothing changes the slice meanwhile.
func (a *actorCore) pauses() bool { return a.gated != nil || a.fetch != nil }

// resume takes all that came during a pause, until the next one.
func (a *actorCore) resume() {
	if a.view != nil {
		a.learn(a.view)
	}
	if a.opened != nil {
		a.open(a.opened)
	}
	a.place.Leave(0)
	a.drain()
}

func (a *actorCore) drain() {
	for len(a.queue) > 0 && !a.pauses() {
		b := a.queue[0]
		a.queue[0], a.queue = nil, a.queue[1:]
		a.deliver(b)
	}
}
