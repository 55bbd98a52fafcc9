package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// Hold has the command that waits for its steps, and the commands behind it. Each list has its own
// bound, so that none hides another.
type Hold struct {
	Holder *Item  `json:",omitempty"` // nil while only drafts hold the entity, or the queue runs after its end
	Drafts []Item `json:",omitempty"` // the oldest first; only those that have read share an entity

	// Trail has the keys that the summary names, in their order.
	Trail []string `json:",omitempty"`

	StepCount int
	Running   int    // steps that have not ended
	Steps     []Item `json:",omitempty"` // those that are stuck, then those that last, each in their order

	Queued int
	Queue  []Item `json:",omitempty"` // the first, in the order in which they run
}

const mostQueued = 20

// hold has the items of a hold in a state.
type hold struct {
	holder *pending.Item   // nil if there is none
	steps  []*pending.Item // in the order of their start
	drafts []*pending.Item
	queue  []*pending.Item
}

func holdIn(items []pending.Item) (h hold) {
	for i := range items {
		switch x := &items[i]; {
		case x.From == pending.Holder:
			h.holder = x
		case x.From == pending.Drafted:
			h.drafts = append(h.drafts, x)
		case x.From == pending.InQueue:
			h.queue = append(h.queue, x)
		case pending.IsStep(x.From):
			h.steps = append(h.steps, x)
		}
	}
	slices.SortFunc(h.steps, func(a, b *pending.Item) int { return cmp.Compare(a.Head.Number, b.Head.Number) })
	return h
}

// Holder returns the command that holds the entity; nil if none does.
func (s *State) Holder() *pending.Item { return s.hold.holder }

// running returns the requests and calls that have not ended.
func (h *hold) running() []*pending.Item {
	hasEnded := func(x *pending.Item) bool { return x.From != pending.RunningStep }
	return slices.DeleteFunc(slices.Clone(h.steps), hasEnded)
}

// sleepLeft returns the time until the last sleep ends.
func (h *hold) sleepLeft(now time.Time) (left time.Duration) {
	for _, x := range h.steps {
		left = max(left, sleepLeft(x, now))
	}
	return left
}

// sleepLeft returns 0 unless a step is a sleep that lasts.
func sleepLeft(x *pending.Item, now time.Time) time.Duration {
	if !x.IsSleep() || x.Head.Failure != nil {
		return 0
	}
	return max(timeOf(x.Wait().Until).Sub(now), 0)
}

// mayCompensate reports whether the steps of the holder may be those that undo others.
func (h *hold) mayCompensate() bool {
	hasFailed := func(x *pending.Item) bool { return x.Head.Failure != nil && !x.Wait().Flags.Has(pending.Lost) }
	return h.holder.Wait().Flags&pending.Returned != 0 || slices.ContainsFunc(h.steps, hasFailed)
}

// takesLong reports whether the holder is a problem for its age, by the rule of its entity.
func (h *hold) takesLong(now time.Time) bool {
	isUnexpected := func(x *pending.Item) bool { return x.Wait().StopAt <= now.UnixMilli() }
	delays := len(h.queue) > 0 || slices.ContainsFunc(h.running(), isUnexpected)
	return delays && now.Sub(h.holder.Began()) >= LongWait
}

// delays reports whether an item that is no part of the hold cannot run before its end.
func (h *hold) delays(x *pending.Item) bool {
	leavesOnTime := h.holder != nil && x.Sort() == pending.Timer && x.To != x.Key
	return h.isHeld() && !x.InHold() && x.Sort() != pending.Call && !leavesOnTime
}

func (h *hold) isHeld() bool { return h.holder != nil || len(h.drafts) > 0 }

// name returns that of what holds the entity.
func (h *hold) name() string {
	if h.holder != nil {
		return Visible(h.holder.Type())
	}
	return "a draft of " + transactionOf(h.drafts[0])
}

// explainHold returns nil for an entity that is free.
func (s *State) explainHold(now time.Time, live *Answer) *Hold {
	h := &s.hold
	if !h.isHeld() && len(h.queue) == 0 {
		return nil
	}
	shown := &Hold{StepCount: len(h.steps), Running: len(h.running()), Queued: commandsIn(h.queue)}
	if h.sleepLeft(now) > 0 {
		shown.Running++
	}
	if h.holder != nil {
		shown.Holder = new(s.item(h.holder, now, live))
		shown.Holder.Stuck = shown.Holder.Stuck || h.takesLong(now)
		s.describe(shown.Holder, now)
	}
	shown.Drafts = s.explainDrafts(now, live)

	for _, x := range h.steps {
		shown.Steps = append(shown.Steps, s.item(x, now, live))
	}
	rank := func(x Item) int {
		switch {
		case x.Stuck:
			return 0
		case x.stored.From == pending.RunningStep || sleepLeft(x.stored, now) > 0:
			return 1
		case x.stored.Head.Failure != nil:
			return 2
		}
		return 3
	}
	slices.SortStableFunc(shown.Steps, func(a, b Item) int { return cmp.Compare(rank(a), rank(b)) })
	shown.Steps = shown.Steps[:min(len(shown.Steps), mostItems)]
	for i := range shown.Steps {
		s.describe(&shown.Steps[i], now)
	}

	for _, x := range h.queue[:min(len(h.queue), mostQueued)] {
		if x.IsStretch() {
			break // see [State.Unfold]
		}
		queued := s.item(x, now, live)
		s.describe(&queued, now)
		shown.Queue = append(shown.Queue, queued)
	}
	return shown
}

// describeInHold adds what only an item of a hold has.
func (s *State) describeInHold(shown *Item, now time.Time) {
	switch x := shown.stored; x.From {
	case pending.Holder:
		s.describeHolder(shown)
	case pending.InQueue:
		shown.Next = ""
		if x.Head.Failure != nil && x.Head.Form != pending.Refusal {
			shown.Next = "An operator has failed it, so it will not run."
		}
	case pending.EndedStep:
		s.describeEnd(shown, now)
	case pending.RunningStep:
		shown.To = ""
		if x.Call == "" {
			shown.To = KeyText(x.To) // also if that is the entity itself
			shown.Next = "It has no reply yet."
		}
		shown.Next = strings.TrimSpace(shown.Next + " " + describeStop(x, now))
	}
}

// describeStop says what a deadline or a race means for a running step; empty if nothing.
func describeStop(x *pending.Item, now time.Time) string {
	switch w := x.Wait(); {
	case w.Interruption != nil:
		return "It was asked to stop: " + Visible(w.Interruption.Text) + "."
	case w.StopAt != 0:
		return "Its deadline is in " + Roughly(max(timeOf(w.StopAt).Sub(now), time.Second)) + "."
	}
	return ""
}

func (s *State) describeHolder(shown *Item) {
	x := shown.stored
	w := x.Wait()
	shown.Returned = w.Flags&pending.Returned != 0 && !w.Course.Is(pending.Cleans)
	if w.Interruption != nil {
		shown.Interruption = Visible(w.Interruption.Text)
	}
	switch {
	case x.Head.Failure != nil:
		shown.Next = "An operator has ended it."
	case x.Fault != "": // it has the time of its next attempt
	case w.Course.Is(pending.Fresh):
		shown.Next = "It is about to run."
	case shown.Returned:
		shown.Next = "Its method has returned, and only its last steps are left, which may compensate."
	default:
		shown.Next = "It runs again once its steps have ended."
	}
	if w.Offer == steps.AcceptsUnknownCalls {
		shown.Next += " If the call is still needed, see sheaf accept-pending --field " + w.Offer + "."
	} else if w.Offer != "" {
		fields := Visible(strings.ReplaceAll(w.Offer, " ", ","))
		shown.Next += " If the old value cannot come back, see sheaf accept-pending --field " + fields + "."
	}
	if w.Flags.Has(pending.Aborted) {
		shown.Next = sentence("It was aborted: "+shown.Interruption) + " " + shown.Next
	} else if w.Interruption != nil {
		shown.Next = sentence("It was interrupted: "+shown.Interruption) + " " + shown.Next
	}
}

// describeEnd describes a step that has ended, a sleep or a remembered value.
func (s *State) describeEnd(shown *Item, now time.Time) {
	x := shown.stored
	shown.Until = timeOf(x.Wait().Until)
	shown.Result = s.app.values.Result(x)
	switch left := sleepLeft(x, now); {
	case x.Head.Failure != nil:
		shown.Why = sentence("It has failed: " + Visible(x.Head.Failure.Text))
		shown.Next = ""
	case left > 0:
		shown.Next = fmt.Sprintf("It ends in %s.", Roughly(max(left, time.Second)))
	case x.IsSleep():
		shown.Next = "It has ended."
	case x.IsValue():
		shown.Next = "It is remembered."
	default:
		shown.Next = "It has succeeded."
	}
}
