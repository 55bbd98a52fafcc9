package vnode

import (
	"cmp"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
)

// This file tries the work again that waits for a fix (I33). A round gives each key with a line its chance: when
// an activation begins, before any read, and then after growing pauses. The turns of a key run as they would have
// without the fault: in their order, each with the watermark that it met, and its timer where that was due.
//
//	begin, pause, drop ─▶ retries.begin ─▶ retry ─▶ fetchWaiting ─▶ retryKeys ─▶ retryLine ─▶ retryItem
//
// A round that sends too much, or whose states do not fit in the memory, goes on after the next seal.

// Pauses between two rounds.
const (
	firstRetry   = time.Second
	longestRetry = 32 * time.Second
)

// retriesInVain ends a round after a pause. Only a start can bring a fix, so a few samples are enough to notice a
// fault that has passed by itself.
const retriesInVain = 256

// retryDue tells a vnode that a pause is over.
type retryDue struct{}

// retries is the state of the rounds of one activation.
type retries struct {
	due     []string // keys that the round has yet to try
	inVain  int      // keys whose work has failed again in it
	isFull  bool     // it tries all keys, and stores what each has met
	isPaced bool     // it goes on after the next seal

	wasStarting bool // as the instance was last told

	trying work // whose turn runs; zero outside a round
	pause  time.Duration
	alarm  *time.Timer // nil unless a pause runs
}

// work names an event or a timer that waits. Unlike its serial, that stays the same if a restart keeps it again.
type work struct {
	key, origin          string
	generation, position uint64
	at                   int64
}

func workOf(x *kept.Item) work { return work{x.Key, x.Origin, x.Generation, x.Position, x.At} }

func (r *retries) begin(book *kept.Book, isFull bool) {
	r.due = book.WaitingKeys()
	r.inVain = 0
	r.isFull = isFull
}

// isStarting reports whether a round runs that follows a start or a drop, and so may heal everything.
func (r *retries) isStarting() bool { return r.isFull && len(r.due) > 0 }

func (r *retries) stop() {
	if r.alarm != nil {
		r.alarm.Stop()
	}
}

// planRetry begins a pause, if work waits and neither a round nor a pause runs.
func (a *actorCore) planRetry() {
	r := &a.retries
	if a.facts.kept.Keys() == 0 {
		r.pause = 0
		return
	}
	if r.alarm == nil && len(r.due) == 0 {
		host, id := a.host, a.id
		r.pause = min(max(2*r.pause, firstRetry), longestRetry)
		r.alarm = time.AfterFunc(r.pause, func() { host.TellVnode(id, retryDue{}) })
	}
}

// endPause begins the next round. The message may be from an earlier activation, and then only comes early.
func (a *actorCore) endPause() {
	if a.rules == nil {
		return
	}
	a.retries.stop()
	a.retries.alarm = nil
	if len(a.retries.due) == 0 {
		a.retries.begin(&a.facts.kept, false)
	}
}

// retry goes on with the round, if there is one and nothing is in its way. It follows each message.
func (a *actorCore) retry() {
	if len(a.retries.due) == 0 || a.retries.isPaced || a.rules == nil || a.pauses() {
		return
	}
	keys := len(a.retries.due)
	if a.facts.cold != nil {
		keys = min(keys, a.mostFetched())
		if a.fetchWaiting(a.retries.due[:keys]) {
			return
		}
	}
	a.retryKeys(keys)
}

// retryKeys tries the next keys of the round, whose states are in memory.
func (a *actorCore) retryKeys(keys int) {
	r := &a.retries
	a.woke, a.paced = false, false // whatever the wake-ups have sent, each round gets on
	a.runWakeups(func() (ran int) {
		present := a.turn.view
		for ; keys > 0 && len(r.due) > 0 && !r.isPaced; keys-- {
			ran += a.retryLine(r.due[0], *present)
			if !r.isPaced {
				r.due = r.due[1:]
			}
			if !r.isFull && r.inVain >= retriesInVain {
				r.due = nil
			}
		}
		a.turn.view, a.turn.origin, a.turn.position, a.turn.existed = present, "", 0, true
		a.clock.read, a.clock.event = 0, 0

		// A timer that has left its line may be overdue, and then comes before the key's next event.
		if ran > 0 && a.app.wakes && a.woken != nil {
			a.wakeByClock(present)
		}
		return ran
	})

	r.isPaced = len(r.due) > 0
	if r.isPaced {
		a.setChanged(true)
		a.inst.Hurry()
		return
	}
	r.due = nil
	a.planRetry()
}

// retryLine runs the work of a key until that is done, or fails again. It returns the number of changes.
func (a *actorCore) retryLine(key string, view View) (changes int) {
	book, r := &a.facts.kept, &a.retries
	a.turn.view = &view // each turn sets the time that its work has met
	timers := 0         // that have run in a row
	for line := book.LineOf(key); line != nil; line = book.LineOf(key) {
		// Without event time a timer runs once in an epoch, even if it sets the next for the same moment.
		mayWake := a.app.wakes && (a.app.timed || timers == 0)
		x := a.nextOf(line, mayWake)
		if x == nil {
			a.turns.setTimer(key, Millis(line.Timer.At))
			book.End(line.Timer, a.now())
			return changes + 1
		}
		if timers >= maxChained || !a.admitWakeup() {
			r.isPaced = true
			return changes
		}

		timers++
		if x.Sort == kept.Event {
			timers = 0
		}
		a.goBackFor(x, line, &view)
		if err := a.turns.retryItem(x, line); err != nil {
			r.inVain++
			return changes + a.failedAgain(x, line, err)
		}
		a.woke = true
		changes++
	}
	return changes
}

// nextOf returns the work that comes next in a line; nil if only a sound timer is left.
func (a *actorCore) nextOf(line *kept.Line, mayWake bool) *kept.Item {
	if !mayWake {
		return line.First
	}
	if line.Timer != nil && line.Timer.Fault != kept.Untried {
		return line.Timer
	}
	if line.First == nil || line.First.Watermark == 0 {
		return line.First
	}

	// The timer comes first if the watermark had reached it when the event came.
	if line.Timer == nil {
		a.turns.lineUpTimer(line.First.Key, Millis(line.First.Watermark))
	}
	if line.Timer != nil && line.Timer.At <= line.First.Watermark {
		return line.Timer
	}
	return line.First
}

// goBackFor gives the next turn the time that its work has met. A sound timer has that of the event behind it.
func (a *actorCore) goBackFor(x *kept.Item, line *kept.Line, view *View) {
	isSoundTimer := x.Sort == kept.Timer && x.Fault == kept.Untried
	view.Clock = Millis(x.Watermark)
	view.Over = x.Sort == kept.Timer && x.Ending
	view.AfterLast = x.Sort == kept.Event && x.Ending
	a.clock.read = Millis(x.Since)
	if isSoundTimer {
		view.Clock = Millis(line.First.Watermark)
		view.Over = false
		a.clock.read = view.Clock
	}
	a.clock.event = 0
	if a.app.timed && x.Sort == kept.Timer {
		a.clock.read = Millis(x.At)
	}
}

// failedAgain stores a fault, and returns the number of changes. After a pause it leaves the reason as it is,
// whose text may differ each time, so that an idle app writes nothing.
func (a *actorCore) failedAgain(x *kept.Item, line *kept.Line, err error) (changes int) {
	fault, reason := faultOf(err), keptReason(err)
	if x.Fault == fault && (x.Reason == reason || !a.retries.isFull) {
		return 0
	}
	if x == line.Timer && x.Fault == kept.Untried {
		// From now on it keeps the time with which it has failed.
		x.Watermark = int64(a.turn.view.Clock)
		x.Ending = false
		x.Since = a.machineTime()
	}
	a.facts.kept.Failed(x, fault, reason, a.now())
	return 1
}

// lineUpTimer moves the timer of a key from its slot into its line, if it is due at a time.
func (a *Actor[K, E, S]) lineUpTimer(key string, due Millis) {
	k := a.keyFrom(key)
	if at := a.timerInSlot(k); at != 0 && at <= due {
		a.setTimer(key, 0)
		a.waitWithTimer(k, at, errLinedUp)
		a.core.setChanged(true)
	}
}

func (a *Actor[K, E, S]) timerInSlot(k K) Millis {
	if p, i, found := a.slice.pages.find(a.app.Keys.Hash(k), k); found {
		return p.wake(i)
	}
	return 0
}

// setTimer sets the timer in the slot of a key, unless that has no state.
func (a *Actor[K, E, S]) setTimer(key string, at Millis) {
	k := a.keyFrom(key)
	if p, i, found := a.slice.pages.find(a.app.Keys.Hash(k), k); found && !p.slots[i].stamp.deleted() {
		a.slice.touch(p, i)
		a.slice.setWake(p, i, at)
	}
}

// retryItem runs the turn of the first event or the timer of a line. It returns the fault for which that waits
// on; nil if it has left the line.
func (a *Actor[K, E, S]) retryItem(x *kept.Item, line *kept.Line) error {
	c, t := &a.core, &a.core.turn
	k := a.keyFrom(x.Key)
	var place keyPlace[K, S]
	state, existed := a.slice.upsert(&place, x.Hash, k)
	t.origin, t.position, t.existed, t.did = x.Origin, x.Position, existed, 0

	// The turn counts as a wake-up for the watch, and for package window, which asks for the key's timer.
	timer := a.timerInSlot(k)
	if line.Timer != nil {
		timer = Millis(line.Timer.At)
	}
	c.watch.Step(func() {
		a.waking = wakeup[K]{key: k, at: timer}
		c.retries.trying = workOf(x)
	})

	// Work that has cost a restart has had its try for this start of the program.
	r := Rejected[E]{Vnode: c.id, Origin: x.Origin, Generation: x.Generation, Position: x.Position}
	r.Err = c.poison.costly[c.retries.trying]
	if r.Err == nil && x.Fault == kept.TimedOut {
		r.Err = c.poison.lately.timeOut()
	}
	if r.Err == nil {
		r.Err = a.runUndoably(x, k, state)
	}
	c.watch.Step(func() { c.retries.trying = work{} })

	if c.eventWaitsAfter(r.Err) || x.Sort == kept.Timer && c.waitsAfter(r.Err) {
		if existed {
			a.slice.untouch(&place)
		} else {
			a.slice.Forget(x.Hash, k)
		}
		return r.Err
	}
	a.endRetry(x, line, k, r)
	return nil
}

// runUndoably runs the turn of an item, and takes it back if it fails. To copy a growing state for each event of a
// long line would cost the square of its length. So work that has never failed then runs as a new event does, whose
// failure restarts the vnode with careful turns.
func (a *Actor[K, E, S]) runUndoably(x *kept.Item, k K, state *S) error {
	isCareful := a.core.isCareful() && !a.core.sparesCopy()
	if x.Fault != kept.Untried || isCareful || a.before.Size() <= cheapCopy {
		return a.runCarefully(state, panicked{}, x.Fault == kept.Unfit, func() error { return a.runKept(x, k, state) })
	}
	err := a.runKept(x, k, state)
	if err != nil {
		a.undo(state, nil) // a small state has not come here
	}
	return err
}

// runKept calls the app for an item. An event is decoded for each try, since the update may change it.
func (a *Actor[K, E, S]) runKept(x *kept.Item, k K, state *S) error {
	c, app := &a.core, a.app
	if a.timed != nil {
		app = a.timed.app
		c.timedStep = keyStep{}
		c.watch.Turn()
		defer c.watch.Turn()
	}
	if x.Sort == kept.Timer {
		return app.Wake(&c.turn, k, state)
	}
	e, err := a.decodeKept(x)
	if err != nil {
		why := fmt.Errorf("version %d has kept it, and this release cannot decode it: %w", x.Version, err)
		return extension.Spent{Err: why}
	}
	if app.TimeOf != nil {
		c.clock.setEvent(app.TimeOf(*e), c.turn.view.Clock)
	}
	return app.Update(&c.turn, state, *e)
}

func (a *Actor[K, E, S]) decodeKept(x *kept.Item) (*E, error) {
	if a.app.Events == nil {
		return nil, fmt.Errorf("the type %T has parts that no codec stores", *new(E))
	}
	e := new(E)
	if err := safely(func() error { return a.app.Events.Decode([]byte(x.Value), e) }); err != nil {
		return nil, err
	}
	return e, nil
}

// endRetry ends the turn of work that has run, or was refused.
func (a *Actor[K, E, S]) endRetry(x *kept.Item, line *kept.Line, k K, r Rejected[E]) {
	c, t := &a.core, &a.core.turn
	was := *x // the book clears an item that ends
	if was.Sort == kept.Timer {
		r.Err = a.afterWake(Millis(was.At), r.Err)
	} else if line.Timer != nil && t.replacesTimer(r.Err) {
		a.slice.kept.End(line.Timer, c.now())
	}
	a.slice.kept.End(x, c.now())
	a.endTurn(was.Hash, k, r.Err)
	if r.Err == nil {
		return
	}

	if !t.existed {
		a.slice.Forget(was.Hash, k)
	}
	var e *E
	if was.Sort == kept.Timer {
		r.Err = &WakeupError{Key: k, At: Millis(was.At).Time(), Err: r.Err}
	} else {
		e, _ = a.decodeKept(&was) // the letter then lacks its event
		r.Event = *cmp.Or(e, new(E))
	}
	if was.Sort == kept.Event && a.app.KeysOf != nil {
		r.Err = &KeyError{k, r.Err}
	}
	a.recordRejected(r, e, &k)
}
