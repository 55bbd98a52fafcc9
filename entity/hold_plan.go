package entity

import (
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file decides when the holder of an entity is due: to run again once its steps have ended, to
// be tried again after a fault, or to warn that it takes long. These times are those of the machine's
// clock. Where the app's time may lag behind that, the coordinator wakes the entity (dispatch/holds.go).

// warnAfter is the age from which a holder is a problem, unless it only sleeps and nothing is queued.
const warnAfter = time.Minute

// progress describes the steps of a holder.
type progress struct {
	running  int   // requests and calls
	oldest   int   // index of the first of these
	sleepEnd int64 // 0 without a sleep
}

func (q schedule) progress() (x progress) {
	for i := len(q) - 1; i >= 0; i-- {
		switch p := &q[i]; {
		case p.From == pending.RunningStep:
			x.running++
			x.oldest = i
		case p.From == pending.EndedStep && p.Name == pending.SleepName:
			x.sleepEnd = max(x.sleepEnd, p.wait().Until)
		}
	}
	return x
}

func (x progress) hasEnded(now int64) bool { return x.running == 0 && x.sleepEnd <= now }

// planHolder makes the holder due for what comes next, and ends the turn.
func (v *visit) planHolder() {
	q, now := v.state.schedule(), v.turn.Now().UnixMilli()
	p := q.take(q.holder())
	x, head := q.progress(), p.head()
	switch {
	case head.Failure != nil: // an operator has dropped it
		p.At = atOnce
	case p.Fault != "": // it keeps its pause
	case x.hasEnded(now):
		p.At = atOnce
	case x.running > 0:
		p.At = v.watchHolder(&p, x)
	case q.queue().count > 0:
		p.At = min(x.sleepEnd, v.watchHolder(&p, x))
	default:
		p.At = x.sleepEnd
	}

	// The coordinator marks the store at the first notice of a holder.
	n := notice{Holds: true}
	sleeps := x.running == 0 && x.sleepEnd > now
	if v.host.Settings().Follows && sleeps {
		n.Item, n.Due = p.id(), p.At
	}
	if n.Due != 0 || !v.host.Record().Steering().Holds {
		v.tell(n)
	}
	q.add(p)
	v.conclude(true)
}

// watchHolder warns of a holder if that is due, and returns the time of the next warning. The holder
// is not in the schedule.
func (v *visit) watchHolder(p *Pending, x progress) (next int64) {
	now := v.turn.Now().UnixMilli()
	if next = p.wait().Until; now < next {
		return next
	}

	q := *v.state.schedule()
	what := "a sleep"
	if x.running > 0 {
		what = q[x.oldest].stepText()
	}
	if x.running > 1 {
		what += fmt.Sprintf(" and %d other steps", x.running-1)
	}
	age := (time.Duration(now-p.Since) * time.Millisecond).Round(time.Second)
	why := fmt.Errorf("it has waited for %v, now for %s, and %d commands are queued: see sheaf why",
		age, what, q.queue().count)
	v.tell(notice{Name: p.Name, From: p.From, Since: p.Since, Holds: true, Waits: pending.ReasonOf(why)})

	next = now + longestPause.Milliseconds()
	p.editWait(func(w *pending.Wait) {
		w.Until = next
		w.Flags |= pending.Warned
		w.Probes = ""
	})

	// A holder drops probes once it has passed many on. This one finds a cycle that those have missed.
	v.sendProbe(probe{origin: v.newStepID(now, 0)})
	return next
}

// forgiveHolder ends the problem of a holder whose run has succeeded after a fault.
func (v *visit) forgiveHolder(p *Pending) {
	if p.Fault == "" {
		return
	}
	v.tellEnd(p)
	p.Fault, p.Repeats = "", 0
	p.editHead(func(h *pending.Head) { h.Costly, h.Failed, h.Runner = 0, 0, 0 })
}

// holderRuns is nextRunsHere for a held entity: it reports whether the holder is to run now.
func (v *visit) holderRuns() bool {
	q, now := v.state.schedule(), v.turn.Now().UnixMilli()
	i := q.nextWhileHeld(v.key)
	switch p := (*q)[i]; {
	case p.At > v.due():
	case p.From != pending.Holder:
		v.sendTimer(i)
	case v.rests(&p, now):
		v.remind(q.take(i), false)
	case p.head().Failure != nil || q.progress().hasEnded(now):
		return true
	case p.Fault != "": // the clock was set back into its sleep
		v.forgiveHolder(&(*q)[i])
		fallthrough
	default:
		v.planHolder()
		return false
	}
	v.conclude(true)
	return false
}

// errPassingChange is the fault of a command that passes a holder, and changes the state.
var errPassingChange = errors.New("it has the method Passes, and so must not change or delete a held entity")
