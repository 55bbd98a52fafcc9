package vnode

// Rejected is an event that the app refused, or that panicked too often. Err is a [*WakeupError] if it was a wake-up: then the origin is
// empty, and there is no event.
type Rejected[E any] struct {
	Vnode      ID
	Origin     string
	Generation uint64 // generation of a plain producer, which counts its events from 1; 0 for a source
	Position   uint64
	Event      E
	Err        error
}

// RejectedOf returns event i of a batch as a rejected one.
func RejectedOf[E any](b *Batch[E], i int, err error) Rejected[E] {
	origin, position := b.locate(i)
	return Rejected[E]{Vnode: b.Vnode, Origin: origin, Generation: b.Generation, Position: position, Event: b.Items[i].Event, Err: err}
}

// reject notes that event i of a batch changed nothing. If its sender waits for an answer, that is the answer, and the event is reported nowhere else.
func (a *Actor[K, E, S]) reject(b *Batch[E], i int, err error) {
	if at := b.Position(i); a.turn.asked(at) {
		a.turn.answer(Answer{Position: at, Refused: err})
		return
	}
	a.rejected = append(a.rejected, RejectedOf(b, i, err))
}

// tellRejected reports the rejected events of a batch, after all of it is applied and before the vnode answers it. If an update
// panics before that, the next activation rejects the same events again.
func (a *Actor[K, E, S]) tellRejected() {
	if len(a.rejected) > 0 {
		a.doing = "dead letter"
		a.watch.Enter(caller[K, E, S]{a})
		a.inst.Rejected(a.rejected)
		a.watch.Leave()
		a.rejected = nil
	}
}

// rejectSpent rejects event i of a batch if it has panicked too often, and reports whether it did.
func (a *Actor[K, E, S]) rejectSpent(b *Batch[E], i int) bool {
	err := a.poison.spent(a.poison.panics[eventOf(b, i, a.keyed.number)])
	if err != nil {
		a.reject(b, i, err)
	}
	return err != nil
}
