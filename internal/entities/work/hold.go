package work

import (
	"cmp"
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// The holder is due when it is to run again, to be tried again, or to warn. Its steps are the values of
// package steps, stored as items so that an order or an outcome finds them like any other.

// Holder returns the command that holds the entity, or nil.
func (w *Work) Holder() *Item {
	if len(w.holder) == 0 {
		return nil
	}
	return &w.holder[0]
}

// IsHeld reports whether there is one.
func (w *Work) IsHeld() bool { return len(w.holder) > 0 }

// Hold makes a new command the holder. It is not due for anything until [Desk.Plan].
func (d *Desk) Hold(x Item) { d.add(x, Holder, 0) }

// HoldAtOnce makes a new command the holder, which runs before anything else.
func (d *Desk) HoldAtOnce(x Item) { d.addFirst(x, Holder, AtOnce) }

// Plan makes the holder due at a time, behind all others of that time.
func (d *Desk) Plan(at int64) { d.Holder().due = d.behindAll(at, 1) }

// ForgiveHolder ends the fault of the holder, which has run or need not run any more.
func (d *Desk) ForgiveHolder() { d.Holder().forgive() }

// RetryHolder is [Desk.ForgiveHolder] for one that may well fail in the same way. Its pauses go on growing.
func (d *Desk) RetryHolder() {
	holder := d.Holder()
	tries := holder.tries
	holder.forgive()
	holder.tries = tries
}

// TakeHolder is [Desk.Take] for the holder.
func (d *Desk) TakeHolder() Item { return d.Take(d.Holder().Ref()) }

// Release follows once the holder was taken for good, and removes its steps. A call that still runs is
// left to its Done. The timers that it has detained and the queue are then due.
func (d *Desk) Release(m Moment) {
	for _, x := range d.steps {
		if x.IsOpenCall() {
			x.isRunning = false
			d.put(x, Calls, x.due)
		}
	}
	d.ForgetSteps()
	for i := range d.timers.items {
		if x := &d.timers.items[i]; x.IsDetained() {
			x.EditHead(func(h *pending.Head) { h.Wait = "" })
		}
	}
	d.makeQueueDue(m)
}

// NextInHold returns the first item in the state that can be due in a held entity: the holder, a queued
// command that passes, or a timer that a function calls punctual.
func (w *Work) NextInHold(isPunctual func(timer *Item) bool) *Item {
	return w.Find(func(x *Item) bool {
		return x.IsHolder() || x.IsPasser() || x.IsTimer() && isPunctual(x)
	}, Holder, Queue, Timers)
}

// Punctual names a rule that says which timers do not wait for a hold.
type Punctual uint8

// The rules.
const (
	Passers           Punctual = iota // those whose commands pass a holder
	PassersAndLeavers                 // also all for other entities

	rules
)

// lookAhead is the number of rows that one wake-up examines before they are due.
const lookAhead = 1024

// FirstPunctualRow returns a time before which no timer is punctual that is a row.
func (w *Work) FirstPunctualRow(rule Punctual) int64 {
	if w.timers.rows == nil {
		return Never
	}
	return max(w.timers.rows.first.At, w.timers.rows.calmUntil[rule])
}

// FetchPunctual brings the punctual timers into the state that are due by a time. The others stay rows, and are
// examined only once, so that a long hold beside many of them costs no square. The function implements the rule.
func (d *Desk) FetchPunctual(by int64, rule Punctual, isPunctual func(timer *Item) bool) {
	from := d.FirstPunctualRow(rule)
	if from > by {
		return
	}
	var due []Item
	until, ahead := from, 0
	hasSeenAll := d.walkRows(Timers, firstOf(from), func(Due) bool { return true }, func(x *Item) bool {
		until = x.due.At
		if until > by {
			ahead++
			return ahead < lookAhead && !isPunctual(x)
		}
		if isPunctual(x) {
			due = append(due, *x)
		}
		return true
	})
	if hasSeenAll {
		until = Never
	}
	if d.fetchAll(due) && d.timers.rows != nil {
		d.timers.rows.calmUntil[rule] = until
	}
}

// FirstDelayed returns the time from which anything else waits for the end of the hold, or [Never].
func (d *Desk) FirstDelayed(isPunctual func(timer *Item) bool) int64 {
	first := timeOf(d.reviewRef())
	if x := d.Find(func(x *Item) bool { return !x.IsPasser() }, Schedules, Ready, Queue, Woken, Stalled); x != nil {
		first = min(first, x.due.At)
	}
	return min(first, d.FirstTimer(first, func(x *Item) bool { return !isPunctual(x) }))
}

// Held returns the holder and its steps. Changes count after [Desk.SetHeld].
func (w *Work) Held() steps.Hold {
	holder := w.Holder()
	return steps.Hold{Wait: holder.Wait(), Since: holder.since, Steps: stepsOf(w.steps)}
}

// SetHeld stores the heads of a hold in which no step has ended since [Work.Held].
func (d *Desk) SetHeld(h *steps.Hold) {
	d.Holder().SetWait(&h.Wait)
	for i := range d.steps {
		d.steps[i].head = h.Steps[i].EncodeHead()
	}
}

func stepsOf(all []Item) []steps.Step {
	if len(all) == 0 {
		return nil
	}
	parsed := make([]steps.Step, len(all))
	for i := range all {
		parsed[i] = all[i].Step()
	}
	return parsed
}

// Step returns the step that the item stores.
func (x *Item) Step() steps.Step {
	step := steps.Step{Running: x.isRunning, Name: x.name, Body: x.body, Call: x.call, Since: x.since}
	step.ParseHead(x.head)
	switch {
	case x.call != "":
		step.Sort = steps.Call
	case x.name == pending.SleepName:
		step.Sort = steps.Sleep
	case x.name == pending.ValueName:
		step.Sort = steps.Value
	case x.name == pending.SkippedName:
		step.Sort = steps.Skipped
	default:
		step.To = x.to
	}
	return step
}

// ofStep returns the item that stores a step of the entity with a key.
func ofStep(step *steps.Step, key string) Item {
	x := Item{
		place: Steps, isRunning: step.Running, to: step.To, name: step.Name, body: step.Body,
		call: step.Call, since: step.Since, head: step.EncodeHead(),
	}
	if !step.Running {
		x.to = cmp.Or(x.to, key) // where a call, a sleep or a value has ended
	}
	return x
}

// IsRequest reports whether it is a step that waits for another entity.
func (x *Item) IsRequest() bool { return x.isRunning && x.call == "" }

// Step returns the item of the step with an index in [Work.Held].
func (w *Work) Step(i int) *Item { return &w.steps[i] }

// AddStep stores the next step of the holder, and returns its item.
func (d *Desk) AddStep(step *steps.Step) *Item { return d.At(d.add(ofStep(step, d.key), Steps, 0)) }

// SetStep stores what has become of the step in an item.
func (d *Desk) SetStep(x *Item, step *steps.Step) {
	due := x.due
	*x = ofStep(step, d.key)
	x.due = due
}

// ResultBytes returns about how much the results of the steps take.
func (w *Work) ResultBytes() (n int) {
	for i := range w.steps {
		if x := &w.steps[i]; !x.isRunning {
			n += len(x.head)
		}
	}
	return n
}

// Progress describes the steps of a holder.
type Progress struct {
	Running  int   // requests and calls
	Calls    int   // among these
	Oldest   int   // index of the first of these among the steps
	SleepEnd int64 // of the sleep that no run has passed; 0 without one
}

// HasEnded reports whether the holder waits for no step any more.
func (p Progress) HasEnded(now int64) bool { return p.Running == 0 && p.SleepEnd <= now }

// Asks reports whether the holder waits for another entity.
func (p Progress) Asks() bool { return p.Running > p.Calls }

// Progress returns that of the holder.
func (w *Work) Progress() (p Progress) {
	for i := len(w.steps) - 1; i >= 0; i-- {
		switch x := &w.steps[i]; {
		case x.isRunning:
			p.Running++
			p.Oldest = i
			if x.call != "" {
				p.Calls++
			}

		// A sleep ends its run, so one before another step is over, even if the clock was set back.
		case x.name == pending.SleepName && i == len(w.steps)-1:
			p.SleepEnd = x.Wait().Until
		}
	}
	return p
}

// EndLateSleep lets a sleep end now if no step has ended recently, as after an outage. Otherwise the
// timers that its command then sets would be early.
func (d *Desk) EndLateSleep(p Progress, recently, now int64) {
	if p.SleepEnd == 0 || p.SleepEnd >= recently {
		return
	}
	if !slices.ContainsFunc(d.steps, func(x Item) bool { return x.Wait().Until >= recently }) {
		d.steps[len(d.steps)-1].EditWait(func(w *pending.Wait) { w.Until = now })
	}
}

// Kept returns the steps that a command keeps for its next try, as items.
func (x *Item) Kept() (all []Item) {
	if !x.HasFault() {
		return nil
	}
	for _, step := range steps.Parse(x.Wait().Kept) {
		if step.Sort == steps.Call {
			step.Call = cmp.Or(step.Call, step.Head.ID) // so that the item is a call
		}
		all = append(all, ofStep(&step, x.to))
	}
	return all
}

// SetKept undoes [Item.Kept].
func (x *Item) SetKept(kept []Item) {
	x.EditWait(func(w *pending.Wait) { w.Kept = steps.Encode(stepsOf(kept)) })
}
