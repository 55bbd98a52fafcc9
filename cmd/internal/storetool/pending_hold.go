package storetool

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// addHold adds what only a holder or a step has.
func (shown *item) addHold(x *pending.Item) {
	w := x.Wait()
	switch {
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
