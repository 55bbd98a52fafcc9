package items

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

type stored = pending.Stored

const testKey = "Box/1"

func listOf(busy bool, all ...stored) *List {
	var list []Item
	for _, x := range all {
		list = append(list, Of(x))
	}
	return new(NewList(testKey, &list, &busy))
}

func TestEachRuleOfTheListIsChecked(t *testing.T) {
	t.Parallel()
	failedHead := pending.Head{Failure: &errkind.Error{Text: "failed by an operator"}}
	var (
		holder  = stored{At: 50, From: pending.Holder}
		step    = stored{At: withoutTime, From: pending.RunningStep}
		review  = stored{At: firstResting, From: pending.Review}
		resting = stored{At: firstResting + 1, From: pending.Waiter}
		ready   = stored{At: atOnce, From: "Cart/1"}
		failed  = stored{At: atOnce, From: "Cart/1", Head: failedHead.Append(nil)}
		parked  = stored{At: 70, From: "Cart/1", Fault: "it panicked"}
		behind  = stored{At: afterThat, From: "Cart/1"}
	)
	for i, c := range []struct {
		all    []stored
		busy   bool
		breaks string // empty for a right list
	}{
		{all: []stored{holder, review, resting, step}, busy: true},
		{all: []stored{failed, ready, parked, behind}},
		{all: []stored{{At: 9}, {At: 8}}, breaks: "sorted by time"},
		{all: []stored{holder}, breaks: "busy just if"},
		{all: []stored{ready}, busy: true, breaks: "busy just if"},
		{all: []stored{holder, holder}, busy: true, breaks: "at most one holder"},
		{all: []stored{step}, breaks: "a step has a holder"},
		{all: []stored{review, review}, breaks: "at most one review"},
		{all: []stored{{At: 9}, resting}, breaks: "has a review"},
		{all: []stored{behind}, breaks: "the first of a line has a time"},
		{all: []stored{ready, ready}, breaks: "at most one command of a line"},
	} {
		err := listOf(c.busy, c.all...).Check()
		if got := fmt.Sprint(err); (err == nil) != (c.breaks == "") || !strings.Contains(got, c.breaks) {
			t.Errorf("list %d: got %s, want %q", i, got, c.breaks)
		}
	}
}

func TestCountsThatMissAChangeAreNoticed(t *testing.T) {
	t.Parallel()
	q := listOf(true, stored{At: 50, From: pending.Holder})
	q.count()
	q.At(0).stored.From = pending.InQueue
	if got := fmt.Sprint(q.Check()); !strings.Contains(got, "the counts are those of the items") {
		t.Errorf("got %s", got)
	}
}
