package entity

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file has the rules that the list Pending keeps at the end of each turn. Only the library's own
// tests check them; see [pending.CheckLists].

// mostChecked bounds the lists that are checked, or a test of a long one would take quadratic time.
const mostChecked = 300

// checkList is a part of conclude.
func (v *visit) checkList() {
	if !pending.ChecksLists() || v.items.len() > mostChecked {
		return
	}
	if err := v.items.check(v.state.Busy); err != nil {
		pending.ReportBrokenList(fmt.Errorf("the list of %.200q: %w", v.key, err))
	}
}

// check returns the rules that the list breaks, in a state that is marked as busy or not.
func (q *itemList) check(isMarkedBusy bool) error {
	fresh := &itemList{stored: q.stored}
	fresh.count()
	kinds := map[pending.Kind]int{}
	for i := range q.all() {
		kinds[q.at(i).kind()]++
	}
	steps := kinds[pending.RequestItem] + kinds[pending.StepCallItem] + kinds[pending.ResultItem]
	byTime := func(a, b Pending) int { return cmp.Compare(a.At, b.At) }

	return errors.Join(
		rule(slices.IsSortedFunc(q.all(), byTime), "the items are sorted by time"),
		rule(!q.counted || *q == *fresh, "the counts are those of the items"),
		rule(isMarkedBusy == fresh.isBusy(), "the entity is busy just if it has a holder, a queue or a woken waiter"),
		rule(kinds[pending.HolderItem] <= 1, "there is at most one holder"),
		rule(steps == 0 || kinds[pending.HolderItem] > 0, "a step has a holder"),
		rule(kinds[pending.ReviewItem] <= 1, "there is at most one review"),
		rule(!fresh.hasResting() || kinds[pending.ReviewItem] > 0, "a resting waiter has a review"),
		q.checkLines(),
	)
}

// checkLines checks the commands that wait in the lines of their senders.
//
// Mostly only the first of a line has a time. Two others may have one too, and neither can overtake
// it: one that an operator has failed does not run, and one that passes a holder has had its try, as
// it was meant to, before it was parked.
func (q *itemList) checkLines() error {
	type line struct{ timed, ready, behind int }
	lines := map[string]line{}
	for i := range q.all() {
		p := q.at(i)
		if p.kind() != pending.WaitingItem {
			continue
		}
		l := lines[p.From]
		switch {
		case p.At == afterThat:
			l.behind++
		case p.Fault == "" && p.head().Failure == nil:
			l.ready++
			l.timed++
		default:
			l.timed++
		}
		lines[p.From] = l
	}

	var broken []error
	for _, l := range lines {
		broken = append(broken,
			rule(l.timed > 0, "the first of a line has a time"),
			rule(l.ready <= 1, "at most one command of a line is ready for its first try"))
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
