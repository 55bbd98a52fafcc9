package window

import (
	"errors"
	"math"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/partition/step"
)

// InOrder runs the events and timers of each key in the order of their times, however they arrive. Apply and Woken are
// an ordinary Update and Wake: they may set the timer, use [Timers], delete the key, emit, and return errors.
//
// With event time, an event waits in the state until the watermark has reached it. A timer comes before the events of
// its millisecond, and these come in the order of their arrival. Late events do not wait, nor do those of plain
// producers and of [sheaf.Ask]: such an event is applied at once, after all that waits with an earlier time.
//
// An event with the zero time does not wait either. Without event time, no event waits, and a due
// timer fires before the next event.
//
// The Turn has the time, origin and position of the event or timer that is being run. Turn.Delete
// ends the inner state. The key goes with it, unless events wait, or its [Ordered] is one field of a
// state that has something else in it. Apply runs from a timer, so the events that it sends may be late.
// By the time that Apply rejects an event, its time has already counted towards the watermark. An
// event with a wrong year waits in the state until then, unless App.MaxAhead rejects it.
type InOrder[K sheaf.Key, E, S any] struct {
	// Apply applies an event. An error undoes and rejects that event alone.
	Apply func(t *sheaf.Turn, state *S, e E) error
	// Woken is called at the time that was set with WakeAt or Timers. It may be nil if none is set.
	Woken func(t *sheaf.Turn, key K, state *S) error
}

// Ordered is the state of a key of an [InOrder]. State is as of the watermark.
type Ordered[E, S any] struct {
	State S        `cbor:"s"`
	Queue queue[E] `cbor:"q"`
}

var (
	errNoApply = errors.New("window: an InOrder needs Apply")
	errNoWoken = errors.New("window: a wake-up was set, so the InOrder needs Woken")
)

// Update is the app's Update.
func (o InOrder[K, E, S]) Update(t *sheaf.Turn, s *Ordered[E, S], e E) error {
	if o.Apply == nil {
		return errNoApply
	}
	if l := s.line(t); l.host.MayWait() {
		l.wait(e)
		return nil
	}
	return o.applyAtOnce(t, s, e)
}

// applyAtOnce is apart from Update, whose events would otherwise all allocate what its closures hold.
func (o InOrder[K, E, S]) applyAtOnce(t *sheaf.Turn, s *Ordered[E, S], e E) error {
	l := o.line(t, s)
	l.advance(due(t, 0), true)
	err := l.atOnce(func() error { return o.Apply(t, &s.State, e) })
	l.host.Keep()
	return err
}

// Wake is the app's Wake.
func (o InOrder[K, E, S]) Wake(t *sheaf.Turn, _ K, s *Ordered[E, S]) error {
	if o.Apply == nil {
		return errNoApply
	}
	l := o.line(t, s)
	l.wake()
	return nil
}

// line returns a line in which events can wait, but not run.
func (s *Ordered[E, S]) line(t *sheaf.Turn) line[E] {
	host := step.Of(t)
	switch q := &s.Queue; {
	case !t.Existed():
		q.Absent = true
	case q.Wake == 0 && len(q.Events) == 0: // the state may come from a migration, and its wake-up from before
		q.Wake = host.Wake()
	}
	return line[E]{t: t, host: host, part: s, queue: &s.Queue}
}

// line returns a line that runs the functions of o.
func (o InOrder[K, E, S]) line(t *sheaf.Turn, s *Ordered[E, S]) line[E] {
	l := s.line(t)
	l.state = stateOf(l.host, &s.State)
	l.reset = func() { s.State = *new(S) }
	l.prepare = func(e *E) (any, func() error) {
		return e, func() error { return o.Apply(t, &s.State, *e) }
	}
	l.woken = func() error {
		if o.Woken == nil {
			return errNoWoken
		}
		return o.Woken(t, sheaf.KeyOf[K](t), &s.State)
	}
	return l
}

// line takes the inner turns of a key, in one turn of the engine. W is an event as it waits.
type line[W any] struct {
	*queue[W]
	t       *sheaf.Turn
	host    step.Host
	part    any // points to the [Ordered] or [Expiring]
	state   step.State
	reset   func()                                   // zeroes the inner state
	prepare func(*W) (event any, apply func() error) // event is for a dead letter
	woken   func() error
	// wakeDeletes ends the inner state with its wake-up, even if that fails.
	wakeDeletes bool
}

// wait keeps the event of the turn for its time.
func (l *line[W]) wait(e W) {
	l.push(queued[W]{At: now(l.t), Origin: l.t.Origin(), Position: l.t.Position(), Event: e})
	l.arm()
}

// atOnce applies the event of the turn. The caller then keeps the turn so far, since an error undoes only the event.
func (l *line[W]) atOnce(apply func() error) error {
	err := l.run(step.Inner{}, apply)
	l.arm()
	return err
}

// wake runs what is due in a wake-up of the engine. After the end of all sources, that is all events, and then one wake-up: the engine bounds these.
func (l *line[W]) wake() {
	switch {
	case l.t.Ending() && len(l.Events) > 0:
		l.advance(math.MaxInt64, false)
	case l.t.Ending():
		l.wakeInner(true)
	case l.host.Timed():
		l.advance(max(appTime(l.t), now(l.t)), true)
	case l.Wake <= due(l.t, 0): // else the key is woken for another part of its state
		l.wakeInner(false)
	}
	l.arm()
}

// maxChain is the most wake-ups that run in one turn without an event between them. Each may set the next, billions of times if a time is wrong.
const maxChain = 1000

// advance runs the events up to a time and the wake-ups before them. With all, it also runs the wake-ups from the last event up to that time.
func (l *line[W]) advance(until int64, all bool) {
	for chain := 0; chain < maxChain; {
		event := len(l.Events) > 0 && l.Events[0].At <= until
		switch {
		case l.Wake != 0 && (event && l.Wake <= l.Events[0].At || !event && all && l.Wake <= until):
			l.wakeInner(false)
			chain++
		case event:
			first := l.pop()
			e, apply := l.prepare(&first.Event)
			_ = l.run(step.Inner{ID: step.ID{Kind: step.Event, Name: first.Origin, N: first.Position, At: first.At}, Event: e}, apply)
			chain = 0
		default:
			return
		}
	}
}

// wakeInner runs the inner wake-up. The next one lies after it, so that a chain comes to an end.
func (l *line[W]) wakeInner(ending bool) {
	at := l.Wake
	if l.Wake = 0; at == 0 {
		return
	}
	_ = l.run(step.Inner{ID: step.ID{Kind: step.Wakeup, At: at}, Ending: ending}, l.woken)
	if l.wakeDeletes {
		l.delete()
	} else if l.Wake != 0 && l.Wake <= at {
		l.Wake = millisOrOne(at + 1)
	}
}

// run takes an inner turn. Unless it is that of the outer turn's event, the host has reported its error.
func (l *line[W]) run(in step.Inner, turn func() error) error {
	in.Existed = !bool(l.Absent)
	in.State = l.state
	in.Wake = l.Wake
	out := l.host.Run(in, turn)
	if out.Deletes || out.Err != nil && !in.Existed {
		l.delete()
	} else if l.Absent = false; out.SetsWake {
		l.Wake = out.Wake
	}
	return out.Err
}

func (l *line[W]) delete() {
	l.reset()
	l.Absent, l.Wake = true, 0
}

// arm sets the key's wake-up for what comes first, or releases a key that has nothing left.
func (l *line[W]) arm() {
	switch {
	case len(l.Events) > 0 && (l.Wake == 0 || l.Events[0].At < l.Wake):
		wakeAt(l.t, l.part, timeOf(l.Events[0].At))
	case l.Wake != 0:
		wakeAt(l.t, l.part, timeOf(l.Wake))
	case bool(l.Absent):
		release(l.t, l.part)
	default:
		wakeAt(l.t, l.part, time.Time{})
	}
}

// millisOrOne returns a time as the engine keeps a wake-up, for which 0 is none.
func millisOrOne(at int64) int64 {
	if at == 0 {
		return 1
	}
	return at
}
