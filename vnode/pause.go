package vnode

// release delivers the held batches again, oldest first.
func (a *Actor[K, E, S]) release() {
	a.held, a.queue = nil, append(a.held, a.queue...)
	a.drain()
}

// pausedStep is a step that waits for its keys, or for a place at the gate.
type pausedStep[E any] struct {
	Step
	batch *Batch[E]
}

// pauses reports whether the vnode waits. Nothing changes the slice meanwhile.
func (a *Actor[K, E, S]) pauses() bool { return a.gated != nil || a.fetch != nil }

// resume takes all that came during a pause, until the next one.
func (a *Actor[K, E, S]) resume() {
	if a.view != nil {
		a.learn(a.view)
	}
	if a.opened != nil {
		a.open(a.opened)
	}
	a.place.Leave(0)
	a.drain()
}

func (a *Actor[K, E, S]) drain() {
	for len(a.queue) > 0 && !a.pauses() {
		b := a.queue[0]
		a.queue[0], a.queue = nil, a.queue[1:]
		a.deliver(b)
	}
}
