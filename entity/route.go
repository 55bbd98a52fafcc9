package entity

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// This file decides what becomes of a command that has just arrived. It changes nothing.

// way is one of these decisions.
type way uint8

const (
	toRun       way = iota
	toRefuse        // at once, without a run
	toJoin          // it repeats a request whose command is still here
	toResume        // it is a join whose presence is still here
	toQueue         // the entity is busy
	toReserve       // it is the reservation of a transaction, and the entity is free
	toPassLater     // it has the method Passes, and meets a review
	toLineUp        // an earlier command of its sender waits
	toDefer         // it runs in the next wake-up
	toPark          // it waits for a release that knows it
)

// route is a way, with what that needs.
type route struct {
	way     way
	job     job            // to run
	command *encoded       // to wait, with its sender
	claim   receipt.Ticket // to join
	why     error          // to refuse or to park
}

func refusing(why error) route { return route{way: toRefuse, why: why} }

// route takes the event of a command.
func (v *visit) route(e Event) route {
	if r, repeats := v.routeRepeat(); repeats {
		return r
	}
	switch c := e.payload.(type) {
	case *encoded:
		return v.routeEncoded(*c)
	case typed:
		return v.routeTyped(c)
	}
	return refusing(errZeroEvent)
}

// routeRepeat reports whether the turn's event repeats a request whose command is still here. Its caller then
// gets the answer of that command.
func (v *visit) routeRepeat() (_ route, repeats bool) {
	if !v.work.HasCommands() || !v.turn.Asked() {
		return route{}, false
	}
	request := receipt.Ticket(v.host.Claim(v.key))
	switch claim := v.work.ClaimOf(request); {
	case v.work.Damage() != nil: // its command may be among those rows
		return refusing(fmt.Errorf("%w: %w", ErrBusy, v.work.Damage())), true
	case claim == "":
		return route{}, false
	case request.Reuses(claim):
		return refusing(receipt.ErrReused), true
	default:
		return route{way: toJoin, claim: claim}, true
	}
}

func (v *visit) routeTyped(c typed) route {
	part := v.list.byType[c.goType()]
	if part == nil {
		return refusing(unlisted(c.goType()))
	}

	// The method Apply of a question may be for another kind, whose state lies elsewhere.
	if part.of.twoWays && kindIn(v.key) != part.name.kind {
		return refusing(unknown(partName{kindIn(v.key), part.name.command}.String()))
	}
	if of, is := c.(traced); is {
		v.occasion.trace = of.parent
		v.occasion.user = of.user
	}

	// The usual command runs without being encoded for storage. But it must not overtake one of
	// its sender that waits, nor one that holds the entity, and only an encoded one can wait too.
	if v.work.HasCommands() && (v.work.IsBusy() || v.work.HasLine(senderOf(v.turn.Origin()))) {
		later, err := c.encode()
		if err != nil {
			return refusing(err)
		}
		return v.routeEncoded(later)
	}
	if err := v.checkLateTimer(nil); err != nil {
		return refusing(err)
	}
	return route{job: job{runnable: c, part: part, offset: part.offset, role: firstRun}}
}

// routeEncoded changes only its own copy, since the event may be applied again after a restart.
func (v *visit) routeEncoded(c encoded) route {
	if c.name == "" {
		return refusing(errZeroEvent) // a zero Event that was encoded and decoded again
	}
	if c.JSON {
		if err := v.fromJSON(&c); err != nil {
			return refusing(err)
		}
	}
	c.from = v.senderOf(&c)
	switch hasLine := v.work.HasLine(c.from); {
	case v.resumes(&c):
		return route{way: toResume, command: new(c)}
	case c.joins():
		return v.routeJoiner(c)
	case v.work.IsBusy():
		return v.routeWhileBusy(c, hasLine)
	case hasLine && v.turn.Asked(): // the earlier one needs a deploy or an operator
		return refusing(errOvertakes(c.from))
	case hasLine:
		return route{way: toLineUp, command: new(c)}
	}
	if err := v.checkLateTimer(&c); err != nil {
		return refusing(err)
	}

	// A burst of timers must not fill the epoch with what their commands send, or it would reach
	// the bound that is meant to end loops. A deferred one runs in a wake-up, and the vnode spreads
	// those over several epochs.
	if c.Delayed && v.host.Swamped() {
		return route{way: toDefer, command: new(c)}
	}

	j, err := v.jobOf(c)
	switch {
	case err == nil:
		return route{job: j}
	case !v.mayAwaitRelease(err):
		return refusing(err)
	}
	return route{way: toPark, command: new(c), why: err}
}

// routeWhileBusy is for an entity that is held, has a queue, or has waiters that have yet to see a change.
func (v *visit) routeWhileBusy(c encoded, hasLine bool) route {
	j, err := v.jobOf(c)
	passes := err == nil && j.part.of.passes && c.Form.IsCommand() && v.admitsPassers()
	meetsReview := !v.work.IsHeld() && (v.work.IsAstir() || v.work.HasReview())
	switch {
	case passes && meetsReview && v.checkRoom(&c) == nil:
		return route{way: toPassLater, command: new(c)}
	case passes:
		j.role = passing
		return route{job: j}
	case err != nil && !v.mayAwaitRelease(err):
		return refusing(err)
	case hasLine && v.turn.Asked():
		return refusing(errOvertakes(c.from))
	}
	if err := cmp.Or(v.checkLateTimer(&c), v.checkRoom(&c)); err != nil {
		return refusing(err)
	}
	return route{way: toQueue, command: new(c)}
}

// mayAwaitRelease reports whether a command that cannot be decoded is to wait. A member with a newer version of
// the app may have sent it, as during a rolling upgrade. But no caller waits for a deploy.
func (v *visit) mayAwaitRelease(undecoded error) bool {
	return !v.turn.Asked() && errors.Is(undecoded, ErrUnknownCommand)
}

// checkRoom returns the refusal of a command for which the queue has no room.
func (v *visit) checkRoom(c *encoded) error {
	if !v.turn.Asked() && c.isPatient() {
		return nil
	}
	if all := v.work.Queued(); all.Reaches(maxQueue, maxQueueBytes) {
		return fmt.Errorf("%w: %d commands of %d bytes are queued in %.200q", ErrBusy, all.Count, all.Bytes, v.key)
	}
	return nil
}

// errOvertakes refuses a caller whose producer, which is its sender, has a command that waits.
func errOvertakes(sender string) error {
	return fmt.Errorf("%w: an earlier command of producer %q waits in the entity: see Status.Problems",
		ErrBusy, strings.TrimPrefix(sender, senderOf("")))
}

// storable returns the command of an event as it can wait, with its sender.
func (v *visit) storable(e Event) (c encoded, err error) {
	switch given := e.payload.(type) {
	case *encoded:
		c = *given
		if c.JSON {
			err = v.fromJSON(&c)
		}
	case typed:
		c, err = encodeSafely(given)
	}
	c.from = v.senderOf(&c)
	return c, err
}

// fromJSON encodes the fields of a command that a person has given. A mistake is refused at once.
// That is why route calls it before the command can wait.
func (v *visit) fromJSON(c *encoded) error {
	part, err := v.list.namedByHand(v.key, c.name)
	if err != nil {
		return err
	}
	own := v.host.Settings().Version
	version := cmp.Or(c.Version, pending.StampOf(own)).Version()
	if version > own {
		return fmt.Errorf("%w: it is for version %d of the app, and this is version %d",
			ErrUnknownCommand, version, own)
	}

	// JSON for an older version of the app has the fields of that version. decode converts it
	// later.
	read := part.of.fromJSON
	if steps := part.steps.Since(version); len(steps) > 0 {
		read = steps.FromJSON
	}
	if c.Version == pending.NoVersion {
		c.body, _, err = part.fromTypedJSON(c.body, own)
	} else {
		c.body, err = read(c.body)
		err = part.inFields(err)
	}
	if err != nil {
		return err
	}
	c.JSON = false
	return nil
}

func encodeSafely(c typed) (_ encoded, err error) {
	defer recoverTurn(&err)
	return c.encode()
}
