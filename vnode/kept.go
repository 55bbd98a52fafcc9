package vnode

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/partition/deadletter"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
	"github.com/sheaf-go/sheaf/internal/partition/stall"
)

// This file keeps the work that has failed while nobody listens (I33); see package kept. rejected.go calls it
// between turns, and kept_retry.go runs the work again.
//
//	a turn fails ─┬─ a caller waits ──────────────▶ its answer
//	              ├─ RejectTo or the hook is set ─▶ that gets it
//	              ├─ a fault ─────────────────────▶ wait: the key has a line
//	              └─ a refusal ───────────────────▶ keepLetter
//	an event or a timer of a key with a line ─────▶ wait, without a turn

// maxKeptReason is the most bytes that are kept of the text of an error.
const maxKeptReason = 1000

var (
	// errLinedUp ends the turn of an event before the app has seen it. Nobody hears of it.
	errLinedUp = errors.New("earlier work of its key waits")

	// errOvertakes is a fault, so that an idempotency key does not remember it.
	errOvertakes = extension.Spent{
		Err: errors.New("an earlier event of this producer waits for a fix: see Status.Problems"),
	}
)

// faultOf says how a turn has failed; Untried if the app has refused it, or it has not run.
func faultOf(err error) kept.Fault {
	_, panics := errors.AsType[extension.Spent](err)
	_, isBarred := errors.AsType[extension.Barred](err)
	_, isUnfit := errors.AsType[*StateError](err)
	switch {
	case isUnfit:
		return kept.Unfit
	case panics, isBarred:
		return kept.Panicked
	case errors.Is(err, stall.ErrTimeout):
		return kept.TimedOut
	}
	return kept.Untried
}

// waitsAfter reports whether work that has ended with an error is to wait.
func (a *actorCore) waitsAfter(err error) bool {
	return err == errLinedUp || a.app.keepsFaults && faultOf(err) != kept.Untried //nolint:errorlint // never wrapped
}

// eventWaitsAfter is waitsAfter for an event. One that makes a message or a reply too large is refused, since
// its text is at fault, and no fix may ever come. A timer waits all the same: its letter could not hold a window.
func (a *actorCore) eventWaitsAfter(err error) bool {
	return a.waitsAfter(err) && !(faultOf(err) == kept.Panicked && errors.Is(err, ErrTooLarge))
}

func keptReason(err error) string {
	text := fmt.Sprint(err) // survives an Error method that panics
	if len(text) > maxKeptReason {
		return text[:maxKeptReason] + "…"
	}
	return text
}

// now returns the moment of a change of kept work. That has the mark of the turn, so no epoch has one without the
// other.
func (a *actorCore) now() kept.When {
	return kept.When{Mark: uint64(a.facts.live.mark()), Record: a.rules.view.Seq}
}

// encodedKey returns the bytes of a key, which are valid until the next call.
func (a *Actor[K, E, S]) encodedKey(k K) []byte {
	a.keyBytes = a.app.Keys.Append(a.keyBytes[:0], k)
	return a.keyBytes
}

// lineOf returns the work of a key that waits; nil if there is none.
func (a *Actor[K, E, S]) lineOf(k K) *kept.Line {
	if a.slice.kept.Keys() == 0 {
		return nil
	}
	return a.slice.kept.LineOf(string(a.encodedKey(k)))
}

// updateUnlessWaiting takes the place of an update in a vnode in which work waits.
func (a *Actor[K, E, S]) updateUnlessWaiting(update func(*Turn, *S, E) error, t *Turn, state *S, e E) error {
	c := &a.core
	k := a.keyed.key
	if a.app.KeysOf == nil {
		k = a.app.KeyOf(e)
	}
	line := a.lineOf(k)
	switch {
	case line == nil:
		return update(t, state, e)
	case !t.Asked():
		t.did |= untouched
		return errLinedUp
	case a.slice.kept.HasEventOf(line, t.origin, a.applying.Generation):
		t.did |= untouched
		return errOvertakes
	}

	// A caller passes, since it cannot wait for a deploy. A key has only one timer, wherever that is.
	err := update(t, state, e)
	if line.Timer != nil && t.replacesTimer(err) {
		a.slice.kept.End(line.Timer, c.now())
	}
	return err
}

// replacesTimer reports whether a turn that has just returned sets or cancels the timer of its key.
func (t *Turn) replacesTimer(err error) bool {
	if err != nil {
		return t.did&keeps != 0 && t.existed && t.steps.kept.did != 0 // see endTurn
	}
	return t.did&(deletes|setsWake) != 0
}

// newWaiting returns the item for work of a key, at the time of the current turn.
func (a *Actor[K, E, S]) newWaiting(sort kept.Sort, k K, why error) *kept.Item {
	c := &a.core
	x := &kept.Item{
		ID: kept.ID{Hash: a.app.Keys.Hash(k)}, Sort: sort, Key: string(a.encodedKey(k)), HasKey: true,
		Version: int32(a.app.Version), Watermark: int64(c.turn.view.Clock), Fault: faultOf(why),
	}
	x.Since = c.machineTime()
	if x.Fault != kept.Untried {
		x.Reason = keptReason(why)
	}
	return x
}

// machineTime returns the time at which work is kept. Without event time, that is the time of its turn.
func (a *actorCore) machineTime() int64 {
	if a.app.timed {
		return time.Now().UnixMilli()
	}
	return int64(a.clock.now())
}

// waitWithEvent puts an event at the end of the line of a key.
func (a *Actor[K, E, S]) waitWithEvent(k K, r Rejected[E]) {
	c := &a.core
	x := a.newWaiting(kept.Event, k, r.Err)
	x.Origin, x.Generation, x.Position = r.Origin, r.Generation, r.Position
	x.Ending = c.turn.view.AfterLast

	value, err := a.encodeEvent(&r.Event)
	if err != nil {
		// To go on would commit the event's position without the event.
		c.host.Stop(fmt.Errorf("%w: event %d of %s: %w; and %w", errkind.ErrNotKept, r.Position, r.Origin, r.Err, err))
		panic(restarting{})
	}
	x.Value = string(value)
	if w := a.app.DeadLetters; w != nil && a.slice.kept.HasRoomToShow() {
		x.Line = string(w.Show(w.Encode(letterOf(r, &r.Event), MaxMessage)).Line)
	}
	a.wait(x, r)
}

// encodeEvent returns bytes that are valid until the next call.
func (a *Actor[K, E, S]) encodeEvent(e *E) ([]byte, error) {
	if a.app.Events == nil {
		return nil, fmt.Errorf("no codec stores all of its type: %s", a.app.EventFault)
	}
	err := safely(func() (err error) {
		a.eventBytes, err = a.app.Events.Append(a.eventBytes[:0], e)
		return err
	})
	return a.eventBytes, err
}

// waitWithTimer puts the timer of a key into its line. The key's slot no longer has it.
func (a *Actor[K, E, S]) waitWithTimer(k K, at Millis, why error) {
	x := a.newWaiting(kept.Timer, k, why)
	x.At = int64(at)
	x.Ending = a.core.turn.view.Over
	a.wait(x, Rejected[E]{Vnode: a.core.id, Err: &WakeupError{Key: k, At: at.Time(), Err: why}})
}

func (a *Actor[K, E, S]) wait(x *kept.Item, r Rejected[E]) {
	c := &a.core
	a.slice.kept.Wait(x, c.now())
	if x.Fault == kept.TimedOut {
		c.poison.recordCostly(workOf(x), c.gaveUp())
	}

	// Its sender hears once, so that a job does not end with success.
	if x.Fault != kept.Untried {
		r.Err = extension.Parked{Err: r.Err}
		a.rejected = append(a.rejected, r)
	}
}

func letterOf[E any](r Rejected[E], e *E) deadletter.Letter[E] {
	return deadletter.Letter[E]{Source: r.Origin, Generation: r.Generation, Position: r.Position, Event: e, Err: r.Err}
}

// keepLetter stores a dead letter, or only counts it. The event and the key are nil if there is none. The
// function returns its message, and is spared if there is no room.
func (a *Actor[K, E, S]) keepLetter(r *Rejected[E], e *E, k *K, message func() []byte) {
	c, book := &a.core, &a.slice.kept
	x := kept.Item{
		ID: kept.ID{Hash: uint64(c.id)}, Sort: kept.Letter, Orphan: true, Version: int32(a.app.Version),
		Origin: r.Origin, Generation: r.Generation, Position: r.Position, Since: c.machineTime(),
	}
	if a.hooks != nil && e != nil {
		x.Type = a.hooks.TypeOf(*e)
	}
	if !book.HasRoomFor(x.Origin, x.Type) {
		book.CountLetter(x, c.now())
		return
	}

	letter := x // only this copy is allocated
	if k != nil {
		letter.Hash = a.app.Keys.Hash(*k)
		letter.Key, letter.HasKey = string(a.encodedKey(*k)), true
		_, exists := a.slice.Get(letter.Hash, *k)
		letter.Orphan = !exists
	}
	value := message()
	shown := a.app.DeadLetters.Show(value)
	letter.Value, letter.Line = string(value), string(shown.Line)
	letter.Reason = keptReason(errors.New(shown.Reason))
	book.AddLetter(&letter, c.now())
}

// passLetters gives the letters of the store to the output of dead letters, if the app has gained one. A letter
// stays whose event this release would misread.
func (a *Actor[K, E, S]) passLetters() (passed int) {
	c, w := &a.core, a.app.DeadLetters
	if w == nil || w.Output == "" {
		return 0
	}
	a.slice.kept.PassLetters(func(message string) bool {
		if !w.Reads([]byte(message)) {
			return false
		}
		c.emitBetweenTurns(w.Output, []byte(message))
		passed++
		return true
	}, c.now())
	return passed
}

// eraseLetters drops the letters of keys without a state, for a round of erasing. They stay counted.
func (a *Actor[K, E, S]) eraseLetters() {
	exists := func(key string) bool {
		k := a.keyFrom(key)
		_, exists := a.slice.Get(a.app.Keys.Hash(k), k)
		return exists
	}
	a.slice.kept.Erase(exists, uint64(a.core.id), a.core.now())
}

// keyFrom returns the key of an item. A store has one codec of keys for life, so that cannot fail.
func (a *Actor[K, E, S]) keyFrom(key string) K {
	k, err := a.app.Keys.Decode([]byte(key))
	if err != nil {
		panic(fmt.Errorf("decode the key of kept work: %w", err))
	}
	return k
}

// beginKept comes before the first turn of an activation.
func (a *actorCore) beginKept(v *View) {
	a.facts.kept.Open()
	if a.facts.kept.Len() > 0 && a.turns.passLetters() > 0 {
		a.setChanged(true)
		a.reportOutbox()
	}
	a.dropKept(v)
	a.retries.begin(&a.facts.kept, true)
	a.reportKept()
}

// dropKept carries out the orders of a view. They are in the record until the next seal, and each ends only what
// was kept before it, so a repetition does no harm.
func (a *actorCore) dropKept(v *View) {
	dropped := 0
	for i := range v.Drops {
		dropped += a.facts.kept.Drop(&v.Drops[i], a.now())
	}
	if dropped == 0 {
		return
	}
	a.setChanged(true)
	a.inst.Hurry()
	a.retries.begin(&a.facts.kept, true) // what has waited behind them
	a.reportKept()
}

// reportKept follows turns. It tells the instance what the vnode keeps, and sees to the next retry.
func (a *actorCore) reportKept() {
	isStarting := a.retries.isStarting()
	isNews := a.facts.kept.HasNews() || a.lines.isNews || isStarting != a.retries.wasStarting
	if !isNews || a.host == nil {
		return
	}
	summary := a.facts.kept.Summary()
	summary.Retries = isStarting
	if a.app.entities != nil {
		summary.Bytes = maps.Clone(a.lines.bytes)
		a.lines.isNews = false
	}
	a.retries.wasStarting = isStarting
	a.host.SetKept(a.id, summary)
	a.planRetry()
}
