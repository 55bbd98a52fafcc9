package storetool

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// addHold adds what only a holder, a step, a later part or a postponed command has.
func (shown *item) addHold(x *pending.Item) {
	w := x.Wait()
	if w.Course.Parts > 0 {
		shown.Part = w.Course.Parts + 1
		shown.line += fmt.Sprint(", part ", shown.Part)
	}
	switch {
	case w.Course.Is(pending.Cleans) && w.Course.Err != nil:
		shown.CleansUp = display.Text(w.Course.Err.Text)
		shown.say("its method Failed is to get", w.Course.Err.Text)
	case x.From == pending.Waiter:
		shown.WaitsAt = display.Text(w.Course.Line)
		shown.Until = timeText(time.UnixMilli(w.Course.Deadline))
		shown.say("waits at", w.Course.Line)
		shown.say("until", shown.Until)
	case x.From == pending.Holder:
		shown.nameSchedule("of the schedule", x.Head.Repeat)
		shown.Returned = w.Flags&pending.Returned != 0
		if shown.Returned {
			shown.line += ", its method has returned"
		}
		if w.Interruption != nil {
			shown.Interruption = display.Text(w.Interruption.Text)
			shown.say("interrupted:", w.Interruption.Text)
		}
	case x.From == pending.RunningStep:
		shown.Step = "running"
		shown.line += ", a running step"
	case x.IsValue():
		shown.Step = "value"
	case x.IsSleep():
		shown.Step = "sleep"
		shown.Until = timeText(time.UnixMilli(w.Until))
		shown.say("until", shown.Until)
	case x.From == pending.EndedStep:
		shown.Step = "ended"
		shown.Until = timeText(time.UnixMilli(w.Until))
		shown.say("ended", shown.Until)
	}
}

// addTransaction adds what an item is to a transaction.
func (shown *item) addTransaction(x *pending.Item) {
	shown.Role = x.Role()
	shown.Root = display.Text(x.Root())
	shown.Transaction = display.Text(x.Transaction().Command)
	if x.From == pending.Holder {
		shown.Retreats = x.Wait().Retreat.String()
	}
	shown.say("role", string(shown.Role))
	if x.Root() != x.Key {
		shown.say("transaction", x.Transaction().Command)
		shown.say("root", x.Root())
	}
	if shown.Retreats != "" {
		shown.line += ", retreats " + shown.Retreats
	}
}
