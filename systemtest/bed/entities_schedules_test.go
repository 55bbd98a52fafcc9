//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Patrol is an errand in which an account of its own has a recurring schedule, until some runs have
// counted. Which times run depends on the outages, so each run checks its time against the one before.
// Each makes a call, and the second is refused until the account has heard of that. The rounds and
// their calls keep changing the schedule's zone, which must not change what it owes.
type Patrol struct {
	Revised
	N        uint64
	Schedule entity.Schedule
}

type (
	beginPatrol struct{ Patrol }
	patrolRound struct{ Patrol }
	radio       struct{ Patrol } // is the request of a call
)

// patrolLog is the part of an [Account] for a patrol.
type patrolLog struct {
	Rounds  int
	LastDue int64 // in milliseconds since 1970; 0 after the last round
	Calls   int   // that are pending
	Refused bool
}

const (
	patrolRounds = 4
	radioType    = "Account.radio"
)

func patrolParts(w *warden, world *world) []entity.Part {
	call := func(ctx context.Context, _ string, _ radio) (bool, error) {
		world.pause(ctx, 700*time.Millisecond)
		return true, nil
	}
	return []entity.Part{
		entity.Applies[beginPatrol](), entity.Applies[patrolRound](),
		watchedCalls(w, radioType, call, entity.CallLimits{}),
	}
}

// addPatrols adds two such errands.
func (b *bank) addPatrols(d *dice) {
	for range 2 {
		s := entity.Schedule{
			Every:   oneOf(d, 200*time.Millisecond, 2*time.Second),
			CatchUp: oneOf(d, -1, 0, 3),
			Overlap: oneOf(d, entity.QueueOne, entity.Skip, entity.Allow),
		}
		c := beginPatrol{Patrol{N: uint64(len(b.errands) + 1), Schedule: s}}
		b.errands = slices.Insert(b.errands, d.draw(len(b.errands)), errand(c))
	}
}

func (x Patrol) id() string { return fmt.Sprint("patrol ", x.N) }

func (c beginPatrol) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](c.id(), c)
}

func (c beginPatrol) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	return entity.Repeat(t, "patrol", c.Schedule, patrolRound(c))
}

func (c patrolRound) Apply(t *entity.Turn, a *Account) error {
	log := &a.Patrol
	if log.Rounds == 1 && !log.Refused {
		t.StopRepeat("patrol") // the refusal undoes that
		return errRefused
	}
	a.enter(t, c.Revised)
	due, missed := t.Due()
	if !c.mayRun(log, due, missed) {
		note(t, fmt.Sprintf("%+v runs for %d with %d missed, after %+v", c.Schedule, due.UnixMilli(), missed, *log))
	}
	log.Rounds++
	log.LastDue = due.UnixMilli()
	log.Calls++
	entity.Call(t, radio(c))
	if log.Rounds == patrolRounds {
		log.LastDue = 0
		t.StopRepeat("patrol")
	}
	c.respell(t, log)
	return nil
}

// respell changes the zone between two names of UTC, unless the patrol is over.
func (x Patrol) respell(t *entity.Turn, log *patrolLog) {
	if log.Rounds == patrolRounds {
		return
	}
	s := x.Schedule
	s.Zone = []string{"", "UTC"}[(log.Rounds+log.Calls)%2]
	if err := entity.Repeat(t, "patrol", s, patrolRound{x}); err != nil {
		note(t, fmt.Sprintf("the change of %+v: %v", s, err))
	}
}

// mayRun reports whether a run keeps the rule for overlaps, and accounts for each time since the last.
func (x Patrol) mayRun(log *patrolLog, due time.Time, missed int) bool {
	every := x.Schedule.Every
	unexplained := due.Sub(time.UnixMilli(log.LastDue)) - time.Duration(missed+1)*every
	switch {
	case log.Calls > 0 && x.Schedule.Overlap != entity.Allow:
		return false
	case log.Rounds == 1: // the refused runs lie between
		return unexplained > 0 && unexplained%every == 0
	}
	return log.Rounds == 0 || unexplained == 0
}

func (patrolRound) Refused(_ *entity.Turn, a *Account, _ error) { a.Patrol.Refused = true }

func (c radio) Done(t *entity.Turn, a *Account, _ bool, _ error) {
	a.enter(t, c.Revised)
	a.Patrol.Calls--
	c.respell(t, &a.Patrol)
}

func (c beginPatrol) plain(b *books) { finishPatrol(b.turn(c.id())) }

// finishPatrol gives an account the effects of all rounds and their calls.
func finishPatrol(a *Account) {
	a.Turns += 2 * patrolRounds
	a.Terms = termsAfter(a.Turns)
	a.Patrol = patrolLog{Rounds: patrolRounds, Refused: true}
}
