package bridge

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/bridge/internal/demand"
)

// inletActor is a running inlet. It puts messages in order, and tells the producer which to send.
type inletActor struct {
	*inlet
	feeder *feeder
	timer  *time.Timer // sends a [wakeUp]

	window  *demand.Window    // nil while the name is not open
	notOpen error             // why it is not; nil at the start
	held    []numbered        // the messages of the window, by number modulo its size
	batches chan<- []numbered // to the feeder
	feeding bool              // the feeder reads a part of held, which the window has not freed yet
	sealed  uint64            // an epoch has all numbers up to here

	supplier supplier
	problems inletProblems
}

// wakeUp lets an inlet do what has become due.
type wakeUp struct{}

// Receive handles the messages of the actor system, one at a time.
func (a *inletActor) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case numbered:
		a.take(m) // without a look at the clock: the feeder's report or the timer follows
	case *actor.Started:
		a.start(c)
	case *actor.Stopping, *actor.Restarting:
		a.end(c)
	case report:
		if m.from == a.feeder {
			m.news.applyTo(a)
			a.review(c)
		}
	case wakeUp:
		a.review(c)
	case actor.SystemMessage, actor.AutoReceiveMessage, *actor.DeadLetterResponse, *actor.Touch:
	default:
		a.receiveFrame(c)
	}
}

func (a *inletActor) start(c actor.Context) {
	root, self := c.ActorSystem().Root, c.Self()
	a.problems = inletProblems{inlet: a.inlet}
	a.supplier.active = time.Now()
	a.timer = time.AfterFunc(supplyHold, func() { root.Send(self, wakeUp{}) })
	a.feeder = startFeeder(a.inlet, func(r report) { root.Send(self, r) })
}

func (a *inletActor) end(c actor.Context) {
	if a.feeder == nil { // a Stop may overtake Started, and the name must be freed all the same
		a.start(c)
	}
	a.timer.Stop()
	a.supplier.answer(c, reply{Failure: failureOf(errStopped, nil)})
	a.feeder.close()
	a.problems.clear()
}

// receiveFrame takes the request of [Supply], or of a [Put] on another node.
func (a *inletActor) receiveFrame(c actor.Context) {
	q, err := requestIn(c.Message(), sentToInlets)
	switch {
	case err != nil:
		a.refuse(c, err)
	case q.Put != nil && q.Put.Failure != nil:
		a.take(unusable{q.Put.N, q.Put.Failure.err()})
	case q.Put != nil:
		a.take(a.events.decode(q.Put.N, q.Put.Events))
	case q.Supply != nil && c.Sender() != nil:
		a.polled(c, *q.Supply)
		a.review(c)
	default:
		a.refuse(c, &MessageError{Got: "unknown", Want: sentToInlets})
	}
}

const sentToInlets = "what Put and Supply send"

// refuse answers a message that is not meant for an inlet, or reports its loss.
func (a *inletActor) refuse(c actor.Context, why error) {
	if c.Sender() == nil {
		a.instance.Dropped(fmt.Errorf("inlet %q: %w", a.name, why))
		return
	}
	letterOf(c).refuse(c.ActorSystem(), why)
}

var errNumberZero = errors.New("a message has the number 0: numbers begin at 1")

// take keeps a message, if it is the first usable one of a number in the window.
func (a *inletActor) take(m numbered) {
	n := m.number()
	if n == 0 {
		a.instance.Dropped(fmt.Errorf("inlet %q: %w", a.name, errNumberZero))
		return
	}
	if a.window == nil {
		return // it is demanded once the name is open
	}
	if err := a.events.check(m); err != nil {
		a.problems.recordUnusable(a.window, unusable{n, err})
		return
	}
	switch a.window.Arrive(n) {
	case demand.New:
		a.held[n%uint64(a.size)] = m
		a.feed()
	case demand.Ahead:
		a.problems.recordAhead(a.window, n)
	case demand.Restarted:
		a.problems.restarted = time.Now()
	case demand.Repeat:
	}
}

// feed gives the feeder all messages that are in order, unless it is busy. So batches grow with the load.
func (a *inletActor) feed() {
	if ready, some := a.window.Ready(); some && !a.feeding {
		a.feeding = true
		a.batches <- a.slotsOf(ready)
	}
}

// slotsOf returns the part of held for a range, as far as it goes without wrapping around.
func (a *inletActor) slotsOf(r demand.Range) []numbered {
	rest := a.held[r.From%uint64(a.size):]
	return rest[:min(r.To-r.From+1, uint64(len(rest)))]
}

func (m opened) applyTo(a *inletActor) {
	a.window, a.notOpen = demand.NewWindow(a.size, m.sealed), nil
	a.held = make([]numbered, a.size)
	a.batches, a.feeding = m.batches, false
	a.sealed = m.sealed
}

func (m fed) applyTo(a *inletActor) {
	ready, _ := a.window.Ready()
	clear(a.slotsOf(demand.Range{From: ready.From, To: uint64(m)}))
	a.window.Fed(uint64(m))
	a.feeding = false
	a.feed()
}

func (m sealed) applyTo(a *inletActor) { a.sealed = uint64(m) }

func (m closed) applyTo(a *inletActor) { a.window, a.held, a.notOpen = nil, nil, m.why }

// polled takes the poll of a producer.
func (a *inletActor) polled(c actor.Context, poll supplying) {
	anew, err := a.supplier.take(c, poll)
	switch {
	case err != nil:
		a.problems.rival, a.problems.rivalSeen = err, time.Now()
		a.refuse(c, err)
	case a.window != nil:
		// After a rollback, the producer knows of a higher sealed number than the inlet.
		a.window.Exists(poll.Sealed)
		if poll.Has != nil {
			a.window.Exists(*poll.Has)
			a.problems.recordLength(*poll.Has, poll.Sealed)
		}
		if anew {
			a.window.Forget()
		}
	}
}

// obeySkip passes a number that has long been missing, if an operator has skipped it.
func (a *inletActor) obeySkip(now time.Time) {
	n, since, found := a.window.Gap()
	if !found || now.Sub(since) < gapTime {
		return
	}
	a.instance.Poll() // an idle instance would not find the record of the command
	if slices.Contains(a.instance.Newest().Skips, a.skipOf(n)) {
		a.instance.Dropped(fmt.Errorf("inlet %q: an operator has skipped number %d", a.name, n))
		a.take(withoutEvents(n))
		a.window.Observe(now)
	}
}

// review answers the producer if there is news for it, updates the status, and sets the timer.
func (a *inletActor) review(c actor.Context) {
	now := time.Now()
	wait := supplyHold
	switch {
	case a.notOpen != nil:
		a.supplier.answer(c, reply{Failure: failureOf(a.notOpen, nil)})
	case a.window != nil:
		if a.window.Observe(now) {
			a.supplier.active = now
		}
		a.obeySkip(now)
		wait = a.supplier.serve(c, a.window, a.sealed, now)
	}
	a.problems.update(a, now)
	if a.instance.Err() == nil {
		a.timer.Reset(wait)
	}
}
