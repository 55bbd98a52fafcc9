package entity

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// Timer identifies a command that an entity has delayed. An entity may keep it in its state, and only that entity
// can cancel it. The zero Timer is none. An entity that was removed, or never stored, may use the same numbers again.
// A Timer is below 2^53, so it stays exact as a number of JavaScript.
type Timer uint64

// Each entity counts its timers from 1, so the number of another entity's timer would name one of its own. The Timer
// that a program gets is therefore the number plus a mark of the entity. Those stored up to format 10 have no mark.
const (
	markUnit = 1 << 44
	marks    = 1<<9 - 1 // so a Timer is below 2^53
)

// markOf returns the mark of the entity with a key. States contain it, so it must never change.
func markOf(key string) Timer { return Timer(1+xxh3.HashString(key)%marks) * markUnit }

func (x Timer) lacksMark() bool { return x != 0 && x < markUnit }

// timerWith returns the Timer that this run gives to the program for a number.
func (t *Turn) timerWith(number Timer) Timer {
	if t.unmarked {
		return number // the steps that have begun may contain it, and each run must repeat those
	}
	return number + markOf(t.key)
}

// mustNumber returns the number of a Timer, and panics if that has the mark of another entity.
func (t *Turn) mustNumber(timer Timer) Timer {
	if timer < markUnit {
		return timer
	}
	number := timer - markOf(t.key)
	if number >= markUnit && number > t.timers { // even a count beyond the unit stays valid
		const text = "entity: %.200q cannot cancel a timer that another entity has set: " +
			"call Cancel in that entity, before it sends this command; " +
			"or if this state was copied from there, set its Timer to zero"
		panic(fmt.Errorf(text, t.key))
	}
	return number
}

// SendAfter sets a timer: it is [Send] after a time, to another entity or to this one. The timers
// of an entity are due in the order of their times, also after an outage.
//
// The delay goes by the machine's clock, and is rounded up to a millisecond. It may be years long,
// and a negative one is due at once. Each timer of an entity to itself has its own turn, so after
// an outage the timer for 9:00 can still cancel that for 9:05. No timer runs or leaves while
// a command or an earlier timer waits for a fix in its entity. Nor does it while a command
// holds the entity, unless its own command has the method Passes. But if the step of the holding command
// waits in [Turn.Until] of another entity, the timers for other entities leave within a minute.
//
// A timer that is not due costs no commit. A due timer starts one, but on a bucket at most once in each
// Config.Epoch, since requests cost money there. Beside a source without a backlog, a timer is up to two
// seconds late. Very many due timers take several commits, while other commands still get replies.
func SendAfter[S any, C Command[S]](t *Turn, d time.Duration, id string, c C) Timer {
	x, to := t.mustList(reflect.TypeFor[C]()), mustReach[S](id)
	e := mustFit(encodeCommand(c, pending.Apply))
	if t.getsRefusal(x) {
		e.Life = anyLife
	}
	// Times are whole milliseconds. Round up, so that the command is never early.
	at := t.Now().Add(max(d, 0)).Add(time.Millisecond - 1).UnixMilli()
	at = max(at, t.turn.AppTime().UnixMilli()+1) // so a chain of timers ends within its epoch
	e.Cause = t.causeFor(to, e.name)
	timer := t.reclaim(to, &e).timer
	if timer == 0 {
		t.timers++
		timer = t.timerWith(t.timers)
	}
	item := work.NewTimer(uint64(t.mustNumber(timer)), at, to, e.name, e.body)
	t.added = append(t.added, staged{item, e.Head})
	return timer
}

// Cancel stops a timer of this entity. It returns false if the timer was stopped before, has run, or
// has sent its command to another entity; that may still arrive.
//
// Such a timer may leave while a command waits for steps, as [SendAfter] says. So cancel it before the first
// [Step.Wait].
// A Cancel that comes too late for that reason causes a status warning.
//
// Cancel panics if another entity has set the timer. It cannot tell for one pair of entities in 511, nor for a
// Timer from v0.8.0 or earlier.
func (t *Turn) Cancel(timer Timer) bool {
	number := t.mustNumber(timer)
	if number == 0 {
		return false
	}
	if i := slices.IndexFunc(t.added, func(x staged) bool { return timerOf(&x.Item) == number && x.IsTimer() }); i >= 0 {
		t.unstage(i)
		return true
	}
	stored, found := t.storedTimer(number)
	if !found && t.role == laterRun {
		t.steps.Misses(uint64(number))
	}
	if !found || t.hasEnded(&stored) {
		return false
	}

	// A deferred Cancel is meant for the command's end, and must not disarm its deadline at each Wait.
	if t.steps != nil && t.steps.IsSuspended() && stored.To() == t.key {
		return false
	}
	t.cancel(&stored)
	return true
}

// storedTimer returns a copy of a timer that the turn has found, which may be a row.
func (t *Turn) storedTimer(number Timer) (_ work.Item, found bool) {
	defer t.containPanic()
	t.rows.mu.Lock()
	defer t.rows.mu.Unlock()
	if t.rows.closed {
		return work.Item{}, false // a Wait has left this goroutine behind
	}
	return t.work.Timer(uint64(number), t.editRows)
}
