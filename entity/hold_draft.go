package entity

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// This file has a participant until its root has decided. A joiner is the step of a transaction in its receiver.
//
//	a joiner ─┬─ the entity is free, its try has the draft, or all drafts only read ─▶ it runs
//	          └─ or else ─▶ it queues, until nextJoiner or the end of all drafts
//
//	it runs ─┬─ done or refused ──▶ the draft holds the entity, and the step ends with its claims
//	         ├─ it has steps ─────▶ the same, after a hold of its own
//	         ├─ it would change what others have read ─▶ yieldToReaders
//	         └─ a fault ──────────▶ the step ends at once, and its root retreats

// routeJoiner is routeEncoded for a joiner.
func (v *visit) routeJoiner(c encoded) route {
	w := pending.ParseWait(c.Wait)
	transaction := pending.ParseTransaction(w.Transaction)
	if transaction.WaitsIn(v.key) {
		return refusing(v.errCycle(&c))
	}

	// A transaction that holds the entity must be able to finish, however long the queue is.
	hasDraft := v.work.Draft(transaction.Try) != nil
	if !hasDraft && c.name != pending.ReservationName {
		if err := cmp.Or(v.checkLateTimer(&c), v.checkRoom(&c)); err != nil {
			return refusing(err)
		}
	}

	isOverdue := w.Flags.Has(pending.Limited) && transaction.Overdue == pending.DigestOf(v.key)
	switch mayRun := v.mayJoinAtOnce(&transaction, c.from); {
	case !mayRun && !hasDraft && isOverdue:
		return refusing(fmt.Errorf("%w: the step %s has not ended within its limit", ErrTimeout, c.name))
	case !mayRun:
		return route{way: toQueue, command: new(c)}
	case c.name == pending.ReservationName:
		return route{way: toReserve, command: new(c)}
	}
	j, err := v.jobOf(c)
	if err != nil {
		return refusing(err)
	}
	return route{job: j}
}

// mayJoinAtOnce reports whether a joiner that has just arrived from a sender need not queue.
func (v *visit) mayJoinAtOnce(transaction *pending.Transaction, sender string) bool {
	q := &v.work
	switch {
	case q.Draft(transaction.Try) != nil:
		return !q.IsHeld() && q.QueuedStepOf(transaction.Try) == nil
	case q.HasLine(sender):
		return false
	case q.HasDrafts():
		return transaction.Shares() && q.AdmitsReader() && q.Queued().Count == 0 && q.FirstDue() > v.due()
	}
	return !q.IsBusy()
}

// nextJoiner returns a queued one that may run beside the drafts, or nil. The entity has no holder.
func (v *visit) nextJoiner() *work.Item {
	q := &v.work
	for i := range q.Drafts() {
		if p := q.QueuedStepOf(q.Drafts()[i].Transaction.Try); p != nil {
			return p
		}
	}

	// A reader overtakes nothing, so that no writer and no timer starves.
	first := q.First()
	if first.Place != work.Queue || !q.AdmitsReader() {
		return nil
	}
	p := q.At(first)
	w := p.Wait()
	mayShare := w.Flags.Has(pending.Joins) && !w.Flags.Has(pending.Writes) && !p.IsVacancy()
	if mayShare && new(pending.ParseTransaction(w.Transaction)).Shares() && !q.HasLine(w.Sender) {
		return p
	}
	return nil
}

// joinerRuns is runsHere for a joiner.
func (v *visit) joinerRuns(p *work.Item) bool {
	switch c := commandOf(p, v.key); {
	case p.IsVacancy():
		v.work.End(p.Ref())
	case c.name == pending.ReservationName:
		v.endJoiner(&c, p, joinerEnd{holds: true})
	case v.work.HasLine(c.from):
		const text = "an earlier command of %.200q waits in its receiver: see Status.Problems"
		v.failJoiner(&c, p, &panicked{fmt.Errorf(text, c.from)})
	default:
		return true
	}
	return false
}

// attemptJoiner is attempt for a joiner, whose item is nil if it has just arrived. Its refusal is no error of the
// turn, since that has to store the draft.
func (v *visit) attemptJoiner(j job, p *work.Item) outcome {
	transaction := j.waiter.transaction
	t := v.newTurn(&j, p)
	o, layer := v.runOnLayers(t, &j, v.work.Draft(transaction.Try).LayersWithout(transaction.Dead))
	timers := t.timers
	if o.commits() && t.role == laterRun {
		v.warnOf(p, t.steps.Warnings(t.ended))
	}
	recycle(t)

	var c encoded
	if p == nil {
		c = *v.arrived
	} else {
		c = commandOf(p, v.key)
	}
	switch excludes := layer != nil || o.result == ranWaits; {
	case o.result == ranFaulty:
		return o
	case excludes && v.work.HasOtherDrafts(transaction.Try):
		v.host.TakeBack()
		v.yieldToReaders(c, p, transaction.Try)
	case o.result == ranWaits:
		return o
	case o.result == ranRefused:
		v.host.TakeBack()
		v.rememberFailure(c.name, v.occasion, o.err)
		v.endJoiner(&c, p, joinerEnd{holds: true, failure: pending.Portable(o.err, v.host.Settings().Errors)})
	default:
		v.state.LastTimer = max(v.state.LastTimer, timers)
		v.endJoiner(&c, p, joinerEnd{holds: true, layer: layer, reply: j.waiter.reply})
	}
	return outcome{}
}

// yieldToReaders follows a run that was undone, since it needs the entity for itself.
func (v *visit) yieldToReaders(c encoded, p *work.Item, try pending.Try) {
	// The others may be about to write too, and all would then wait for each other. The next try shares nothing.
	if v.work.Draft(try) != nil {
		why := &errkind.Error{Text: "it would change what other transactions have read too"}
		v.endJoiner(&c, p, joinerEnd{failure: why, retreat: pending.Restarts})
		return
	}
	if p != nil {
		p.Mark(pending.Writes)
		return
	}
	w := pending.ParseWait(c.Wait)
	w.Flags |= pending.Writes
	c.Wait = w.Encode()
	v.enqueue(c)
}

// failureOfJoiner returns the error with which a joiner ends whose turn was rejected, and why its root must retreat.
func (v *visit) failureOfJoiner(c *encoded, cause error) (*errkind.Error, pending.Retreat) {
	if !isFault(cause) && !errors.Is(cause, ErrUnknownCommand) {
		return pending.Portable(cause, v.host.Settings().Errors), 0
	}
	fault := fmt.Errorf("the step %s to %.200q has failed: %w", c.name, v.key, v.unread(Event{v.key, c}, cause))
	return pending.Portable(fault, v.host.Settings().Errors).AsFault(), pending.Faulted
}

// failJoiner ends a joiner that is no holder, and whose turn was rejected. Nothing waits for a fix here.
func (v *visit) failJoiner(c *encoded, p *work.Item, cause error) {
	why, reason := v.failureOfJoiner(c, cause)
	v.endJoiner(c, p, joinerEnd{failure: why, retreat: reason})
}

// endRetreatOfParticipant follows the end of its last step. To its sender, a stop is a refusal like any other.
func (v *visit) endRetreatOfParticipant(w *pending.Wait) {
	end := joinerEnd{holds: true, failure: w.Interruption}
	if w.Retreat != pending.Stopped && w.Retreat != pending.Dropped {
		end.retreat = w.Retreat
	}
	holder := v.work.Holder()
	v.endJoiner(new(commandOf(holder, v.key)), holder, end)
}

// joinerEnd is how a joiner has ended.
type joinerEnd struct {
	holds   bool        // it has seen the state, which must therefore stay as it is
	layer   *work.Layer // nil unless it has changed anything
	reply   []byte
	failure *errkind.Error
	retreat pending.Retreat
}

// maxClaims bounds those at the end of one step, in bytes (I8). They must fit into a message beside its reply.
const maxClaims = 512 << 10

// endJoiner removes a joiner, whose item is nil if it has just arrived, and tells its sender.
func (v *visit) endJoiner(c *encoded, p *work.Item, end joinerEnd) {
	w := waiterFor(c)
	var claims []pending.Claim
	switch {
	case p == nil:
	case p.IsHolder():
		claims = new(v.work.Held()).AllClaims()
		holder := v.work.TakeHolder()
		v.release(&holder)
		v.tellEnd(&holder)
	default:
		v.work.End(p.Ref())
	}
	if end.failure != nil {
		steps.RollBack(claims)
	}

	below := pending.EncodeClaims(claims)
	if len(below) > maxClaims {
		v.releaseAll(w.transaction, claims, 0) // after a fault, the root cannot commit
		below = ""
		tooMany := fmt.Errorf("%w: the steps below %s hold too many entities", sheaf.ErrTooLarge, c.name)
		end = joinerEnd{holds: true, failure: steps.TooLarge(tooMany).AsFault(), retreat: pending.Faulted}
	}

	told := pending.Wait{Claims: below, Retreat: end.retreat}
	if end.holds {
		told.Claims += pending.EncodeClaims([]pending.Claim{v.addToDraft(c, w.transaction, end.layer)})
	}
	if told.Claims != "" {
		told.Transaction = (&pending.Transaction{Try: w.transaction.Try}).Encode()
	}
	w.reply = end.reply
	v.endStepOf(w, end.failure, told)
}

// addToDraft stores what a joiner has changed, which may be nil, and returns its claim.
func (v *visit) addToDraft(c *encoded, transaction *pending.Transaction, layer *work.Layer) pending.Claim {
	d := v.draftFor(c, transaction)
	d.Layers = d.LayersWithout(transaction.Dead)
	claim := pending.Claim{Key: v.key, Base: work.Top(d.Layers).Scope}
	if layer != nil {
		claim.Scope = layer.Scope
		d.Step = c.name
		d.AddLayer(*layer)
	}
	return claim
}

// draftFor returns the draft of a joiner's try, and adds one if that has none.
func (v *visit) draftFor(c *encoded, transaction *pending.Transaction) *work.Draft {
	if d := v.work.Draft(transaction.Try); d != nil {
		return d
	}
	w, now := pending.ParseWait(c.Wait), v.turn.Now().UnixMilli()
	v.state.LastTimer++
	d := v.work.AddDraft(work.Draft{
		Transaction: *transaction, Number: uint64(v.state.LastTimer), Step: c.name,
		Since: now, Lead: pending.LeadOf(&w, now), NotBefore: now + graceOf(transaction),
	})
	d.Transaction.Scope, d.Transaction.Senders, d.Transaction.Dead = 0, nil, nil
	if v.work.Queued().Count == 0 {
		return d
	}

	// The queue now waits for another root. If that has a further step, a cycle may close although none has queued.
	if w.Flags.Has(pending.Branches) {
		v.probeRoot(probe{origin: rand.Uint64()}, d)
	}
	if waited := time.Duration(now-v.work.QueuedSince()) * time.Millisecond; waited >= warnAfter {
		const text = "as a step of transactions such as %s, it has kept the queue of %.200q from emptying for %v: " +
			"spread that work over more entities, or reach this one with entity.Send"
		why := fmt.Sprintf(text, transaction.Command, v.key, waited.Round(time.Second))
		v.tell(notice{Name: c.name, From: pending.Holder, Holds: true, Rejected: why})
	}
	return d
}

// A transaction that waits for a held entity must not pass that wait on to all who need its other entities. So a draft
// that keeps anything waiting for long sends a Stall. That follows the running steps from the root, and ends those
// that are queued. The root then retreats; see [visit.restartWithReservation].
const (
	longestDraft = 10 * time.Second

	// firstGrace is the time that any draft gets, however long the queue has waited for others. It doubles with each
	// stall of its transaction, which so gets all its entities in the end.
	firstGrace = 500 * time.Millisecond

	// sparedFor is the time after which a spared timer asks again whether its transaction has ended.
	sparedFor = 5 * time.Second
)

func graceOf(transaction *pending.Transaction) int64 {
	return firstGrace.Milliseconds() << min(transaction.Stalls, 20)
}

// watchDrafts sends the stalls that are due, and returns when the drafts need their next turn.
func (v *visit) watchDrafts() (wakeAt int64) {
	q, now := &v.work, latestTime(v.turn)
	drafts := q.Drafts()
	waitingSince := q.QueuedSince()
	if waitingSince == 0 {
		waitingSince = max(q.FirstDelayed(v.isPunctual), drafts[0].Since)
	}

	wakeAt = work.Never
	for i := range drafts {
		d := &drafts[i]
		at := d.NotBefore
		if !d.IsCommitted {
			at = max(at, waitingSince+longestDraft.Milliseconds())
		}
		if at <= now && !d.IsCommitted {
			v.tellAbout(d.Transaction.Try, d.Transaction.Root, pending.Head{Form: pending.Stall}, pending.Wait{})
			d.NotBefore = now + max(graceOf(&d.Transaction), (now-d.Since)/10)
			at = d.NotBefore
		}
		wakeAt = min(wakeAt, at)
	}

	// The app's time may wait for this very queue. The coordinator has one alarm for each entity.
	if v.host.Follows() && wakeAt != work.Never && (!q.IsHeld() || wakeAt < q.Holder().Due()) {
		v.tell(notice{Holds: true, Item: drafts[0].ID(), Due: wakeAt})
	}
	return wakeAt
}

// takeStall takes one that has followed a step to its command.
func (v *visit) takeStall(p *work.Item) {
	if p.IsHolder() {
		v.passStall()
		return
	}
	c := commandOf(p, v.key)
	w := waiterFor(&c)
	if v.work.Draft(w.transaction.Try) != nil {
		v.leave() // it waits only for its own transaction
		return
	}
	v.work.Vacate(p.Ref())
	const text = "%.200q is held by %s, so its transaction has freed its other entities, and begins anew"
	why := &errkind.Error{Text: fmt.Sprintf(text, v.key, v.holderName())}
	claims := pending.EncodeClaims([]pending.Claim{{Key: v.key, Waits: true}})
	v.endStepOf(w, why, pending.Wait{Claims: claims, Retreat: pending.Stalled})
}

// askForTimer follows if a spared timer is due.
func (v *visit) askForTimer(timer *work.Item) {
	by := timer.Transaction()
	v.tellAbout(by.Try, by.Root, pending.Head{Form: pending.Inquiry, Number: timer.TimerNumber()}, pending.Wait{})
	v.work.Delay(timer.Ref(), latestTime(v.turn)+sparedFor.Milliseconds())
}
