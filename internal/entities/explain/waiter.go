package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// describeCourse adds what only a postponed command or a later part has.
func (s *State) describeCourse(shown *Item, now time.Time) {
	x := shown.stored
	course := pending.CourseOf(x.Head.Wait)
	if x.From == pending.Waiter {
		shown.Line = Visible(course.Line)
		shown.Until = timeOf(course.Deadline)
	}
	if shown.Sort == pending.Postponed {
		shown.Next = futureOfWaiter(shown, now)
		if s.hold.isHeld() {
			shown.Next += " It cannot run before the end of " + s.hold.name() + "."
		}
	}
	if course.Parts == 0 {
		return
	}
	shown.Part = course.Parts + 1
	part := fmt.Sprintf("It is part %d of its command.", shown.Part)
	if course.Is(pending.Cleans) && course.Err != nil {
		part += " " + sentence("Its method Failed has yet to clean up after this error: "+Visible(course.Err.Text))
	}
	shown.Next = strings.TrimSpace(part + " " + shown.Next)
}

// futureOfWaiter says what ends the wait of a postponed command, unless the state does.
func futureOfWaiter(shown *Item, now time.Time) string {
	x, until := shown.stored, "Its Until at "+shown.Line
	switch why, left := x.Wait().Interruption, shown.Until.Sub(now); {
	case x.Head.Failure != nil:
		return sentence("It will be refused: " + Visible(x.Head.Failure.Text))
	case why != nil:
		return sentence(until + " was interrupted: " + Visible(why.Text))
	case left <= 0:
		return until + " has reached its deadline."
	default:
		return until + " times out in " + Roughly(max(left, time.Second)) + "."
	}
}

// postponedIn counts the commands that wait for a state. One with a fault waits for a fix instead.
func postponedIn(w *work.Work) int {
	return len(w.In(work.Resting)) + w.Rows(work.Resting) + len(w.In(work.Woken))
}
