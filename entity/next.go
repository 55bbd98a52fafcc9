package entity

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// This file finds out what is due in an entity, and runs it.

// task is a pending item whose method is due.
type task struct {
	*work.Item       // in its place, until the next move
	passes     bool  // it passes the holder
	plan       *plan // nil unless it is a schedule
}

// nextTask returns what is to run now. If what is due needs no method, it does that instead, and reports false.
// The argument is nil unless the engine has just rejected this wake-up.
func (v *visit) nextTask(rejection error) (_ task, runs bool) {
	if v.work.IsHeld() {
		return v.nextInHold()
	}
	if v.work.HasDrafts() {
		return v.nextBesideDrafts(rejection)
	}
	first := v.work.First()
	if !first.Exists() || first.At > v.due() {
		return task{}, false
	}
	p := v.work.At(first)
	switch {
	case first.Place == work.Review:
		v.wakeReview(rejection != nil)
		return task{}, false
	case p == nil: // the end of the last turn could not fetch it
		v.work.FetchTimers(first.At)
		v.isStalled = v.work.Damage() != nil
		return task{}, false

	// The command that cannot be read would have run first, and may cancel this timer.
	case p.TimerNumber() != 0 && v.work.HasHaltedLine():
		v.work.ResumeLines()
		v.isStalled = v.work.HasHaltedLine()
		return task{}, false
	case p.IsSchedule():
		planned := v.planRun(p)
		return task{Item: p, plan: planned}, planned != nil
	}
	return task{Item: p}, v.runsHere(p)
}

// runsHere reports whether the first item of a free entity is a command for it, to be run now. Otherwise it does
// what is due instead.
func (v *visit) runsHere(p *work.Item) bool {
	q, now := &v.work, v.turn.Now().UnixMilli()
	switch {
	case p.IsStretch():
		v.popBacklog(*p)
	case p.IsQueued() && v.foldQueue():
	case p.IsQueued() && p.Joins():
		return v.joinerRuns(p)
	case v.resumesQueued(p):
	case p.IsSpared():
		v.askForTimer(p)
	case v.timerWaits(p, now):
	case p.To() != v.key:
		v.sendTimer(p)

	// An earlier command of its sender waits. If this one has given way, all those are later ones.
	case p.IsQueued() && q.HasLine(p.Wait().Sender) && !p.Flags().Has(pending.GaveWay):
		if w := p.Wait(); w.Claim != "" {
			v.turnAway(p, errOvertakes(w.Sender))
		} else {
			q.FallInLine(p.Ref(), now)
		}
	case v.rests(p, now):
		v.remind(q.PutOff(p.Ref(), now), nil)
	default:
		return true
	}
	return false
}

// timerWaits reports whether the first item is a timer that must not run yet, and then lets it wait. It overtakes no
// earlier timer, and no command that waits for a fix: that may be the payment which cancels this expiry.
func (v *visit) timerWaits(p *work.Item, now int64) bool {
	q := &v.work
	if !p.IsTimer() && !p.IsLinedTimer() || p.Head().Failure != nil { // one that an operator has failed does not run
		return false
	}
	broken := q.AwaitingFix()
	keepsOrder := p.To() == v.key || broken != nil || q.HasLinedTimer()
	switch {
	case p.IsTimer() && keepsOrder && q.HasLine(v.key):
		q.FallInLine(p.Ref(), now)
	case broken != nil:
		q.Yield(p.Ref(), broken.Due(), now)
	default:
		return false
	}
	return true
}

// sendTimer sends the command of a timer to another entity.
func (v *visit) sendTimer(p *work.Item) {
	c, to := commandOf(p, v.key), p.To()
	c.Delayed = true
	v.work.End(p.Ref())
	v.send(to, &c)
}

// runTask runs the method of a task.
func (v *visit) runTask(next task) outcome {
	switch {
	case next.passes:
		return v.runPassing(next.Item)
	case next.IsHolder():
		return v.resume()
	case next.plan != nil:
		return v.runSchedule(next.Item, next.plan)
	}
	return v.runFirst(next.Item)
}

// runFirst runs the first item of a free entity, which is a command, a timer, a refusal or an outcome.
func (v *visit) runFirst(p *work.Item) outcome {
	// Each holder ends by a message, and lets the next one run. A busy queue would so pass for an endless chain.
	if p.IsQueued() {
		v.host.BeginChain()
	}
	v.checkExpiredDate(p)
	w := p.Wait()
	j, err := v.jobOfPending(p)
	switch isUnknown := errors.Is(err, ErrUnknownCommand); {
	case isUnknown && w.Flags.Has(pending.Joins):
		return failed(err)
	case isUnknown && (w.Claim == "" || w.Course.HasBegun()): // no caller waits for a deploy, unless it has begun
		v.park(v.work.Take(p.Ref()), err)
		return outcome{}
	case isUnknown:
		return failed(extension.Unread{Err: err})
	case err != nil:
		return failed(err)
	case w.Kept != "":
		return outcome{result: ranWaits, suspension: keptRound(&w)}
	}
	j.due = dueIn(&w)
	v.takeLeadOf(p)
	before := *p // the turn moves it
	o := v.attempt(j, p)
	if o.commits() && before.HasFault() {
		v.tell(noticeOfEnd(&before))
	}
	return o
}
