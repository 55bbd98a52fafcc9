package explain_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// waiter adds the step 7 of A/1 to B/1, where its second part is postponed for some milliseconds.
func (w world) waiter(limit int64) {
	course := pending.Course{Parts: 1, Ticket: 1, Since: began, Deadline: began + limit, Line: "b\x1b.go:17"}
	stored := pending.Stored{Name: "settle", To: "B/1", From: pending.Waiter}
	w.add("B/1", stored, pending.Head{Step: 7}, pending.Wait{Sender: "A/1", Course: course})
}

func TestPostponedCommandShowsItsDeadlineAndLine(t *testing.T) {
	const next = `It is part 2 of its command. Its Until at b\\x1b.go:17 times out in 50 s.$`
	w := asking("B/1")
	w.waiter(60_000)
	e, _ := w.explain(t, "B/1")
	want(t, e.Status+" "+e.String(), `^waiting B.settle has waited for its condition for 10 s. `+next)
	want(t, e.Pending[0].Offers, `Fail .* its Until returns the error`)
	e, _ = w.explain(t, "A/1")
	want(t, e.Status+" "+e.String(), `^waiting .* in B/1, which is postponed as B.settle. `+next)
}

func TestTrailLeadsFromAWaiterToTheHolderThatDelaysIt(t *testing.T) {
	w := asking("B/1")
	w.waiter(1000)
	w.command("B/1", pending.Holder, "fill", "@web", 0)
	w.call("B/1", "bad")
	e, _ := w.explain(t, "A/1")
	want(t, e.Status+" "+e.String(), `^stuck .* postponed as B.settle, behind B.fill. That waits for the call`)
	e, _ = w.explain(t, "B/1")
	want(t, e.Pending[0].Next, `has reached its deadline. It cannot run before the end of B.fill.$`)
}

func TestManyWaitersHideNoOtherItem(t *testing.T) {
	w := world{}
	for range 200 {
		w.waiter(60_000)
	}
	w.add("B/1", pending.Stored{Name: "pay", Call: "good"}, pending.Head{}, pending.Wait{})
	e, _ := w.explain(t, "B/1")
	want(t, e.Doing, `^Calling B.pay`)
	want(t, e.Notes, `200 commands are postponed`)
}

func TestStuckCleanUpNamesItsMethodAndBothErrors(t *testing.T) {
	w := world{}
	course := pending.Course{Parts: 1, Marks: pending.Cleans, Err: &errkind.Error{Text: "too late"}}
	stored := pending.Stored{Name: "settle", To: "B/1", From: pending.Holder, Fault: "bug"}
	w.add("B/1", stored, pending.Head{}, pending.Wait{Flags: pending.Returned, Course: course})
	e, _ := w.explain(t, "B/1")
	want(t, e.Status+" "+e.String(), `^stuck .* It has failed, and .* Last error: bug.* method Failed .*: too late.`)
	want(t, e.Hold.Holder.Offers, `clean up by hand`)
}
