package entity

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestEachRuleOfTheListIsChecked(t *testing.T) {
	t.Parallel()
	failedHead := pending.Head{Failure: &errkind.Error{Text: "failed by an operator"}}
	var (
		holder  = Pending{At: 50, From: pending.Holder}
		step    = Pending{At: withoutTime, From: pending.RunningStep}
		review  = Pending{At: firstResting, From: pending.Review}
		resting = Pending{At: firstResting + 1, From: pending.Waiter}
		ready   = Pending{At: atOnce, From: "Cart/1"}
		failed  = Pending{At: atOnce, From: "Cart/1", Head: failedHead.Append(nil)}
		parked  = Pending{At: 70, From: "Cart/1", Fault: "it panicked"}
		behind  = Pending{At: afterThat, From: "Cart/1"}
	)
	for i, c := range []struct {
		items  []Pending
		busy   bool
		breaks string // empty for a right list
	}{
		{items: []Pending{holder, review, resting, step}, busy: true},
		{items: []Pending{failed, ready, parked, behind}},
		{items: []Pending{{At: 9}, {At: 8}}, breaks: "sorted by time"},
		{items: []Pending{holder}, breaks: "busy just if"},
		{items: []Pending{ready}, busy: true, breaks: "busy just if"},
		{items: []Pending{holder, holder}, busy: true, breaks: "at most one holder"},
		{items: []Pending{step}, breaks: "a step has a holder"},
		{items: []Pending{review, review}, breaks: "at most one review"},
		{items: []Pending{{At: 9}, resting}, breaks: "has a review"},
		{items: []Pending{behind}, breaks: "the first of a line has a time"},
		{items: []Pending{ready, ready}, breaks: "at most one command of a line"},
	} {
		err := (&itemList{stored: &c.items}).check(c.busy)
		if got := fmt.Sprint(err); (err == nil) != (c.breaks == "") || !strings.Contains(got, c.breaks) {
			t.Errorf("list %d: got %s, want %q", i, got, c.breaks)
		}
	}
}

func TestCountsThatMissAChangeAreNoticed(t *testing.T) {
	t.Parallel()
	items := []Pending{{At: 50, From: pending.Holder}}
	q := &itemList{stored: &items}
	q.count()
	items[0].From = pending.InQueue
	if got := fmt.Sprint(q.check(true)); !strings.Contains(got, "the counts are those of the items") {
		t.Errorf("got %s", got)
	}
}
