package items

import (
	"errors"
	"slices"
)

// Check returns the rules that the list breaks at the end of a turn.
func (l *List) Check() error {
	fresh := NewList(l.key, l.stored, l.busy)
	fresh.count()
	in := map[Place]int{}
	for i := range l.All() {
		in[l.At(i).Place()]++
	}
	steps := in[Request] + in[StepCall] + in[Result]

	return errors.Join(
		rule(slices.IsSortedFunc(l.All(), byTime), "the items are sorted by time"),
		rule(!l.counted || l.counts == fresh.counts, "the counts are those of the items"),
		rule(l.IsBusy() == fresh.keepsBusy(), "the entity is busy just if it has a holder, a queue or a woken waiter"),
		rule(in[Holder] <= 1, "there is at most one holder"),
		rule(steps == 0 || in[Holder] > 0, "a step has a holder"),
		rule(in[Review] <= 1, "there is at most one review"),
		rule(in[Resting] == 0 || in[Review] > 0, "a resting waiter has a review"),
		l.checkLines(),
	)
}

// checkLines checks the commands that wait in the lines of their senders.
//
// Mostly only the first of a line has a time. Two others may have one too, and neither can overtake
// it: one that an operator has failed does not run, and one that passes a holder has had its try, as
// it was meant to, before it was parked.
func (l *List) checkLines() error {
	type line struct{ timed, ready int }
	lines := map[string]line{}
	for i := range l.All() {
		x := l.At(i)
		if !x.IsInLine() {
			continue
		}
		counted := lines[x.Line()]
		if x.Place() != Behind {
			counted.timed++
		}
		if x.Place() == Next && x.Head().Failure == nil {
			counted.ready++
		}
		lines[x.Line()] = counted
	}

	var broken []error
	for _, counted := range lines {
		broken = append(broken,
			rule(counted.timed > 0, "the first of a line has a time"),
			rule(counted.ready <= 1, "at most one command of a line is ready for its first try"))
	}
	return errors.Join(broken...)
}

// rule returns an error unless something holds.
func rule(holds bool, text string) error {
	if holds {
		return nil
	}
	return errors.New("it breaks the rule that " + text)
}
