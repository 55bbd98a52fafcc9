package storetool

import (
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// addSchedule adds the name and the times of a schedule.
func (shown *item) addSchedule(x *pending.Item) {
	r := x.Head.Recurrence()
	shown.nameSchedule("name", x.From)
	shown.Repeats = r.String()
	shown.say("repeats", shown.Repeats)
	shown.Due = timeText(time.UnixMilli(r.Due))
	shown.say("due", shown.Due)
	if x.Since != 0 {
		shown.Since = timeText(x.Began())
		shown.say("blocked since", shown.Since)
	}
	if r.Skipped != 0 {
		shown.Skipped = r.Skipped
		shown.say("skipped", cli.Count(r.Skipped))
	}
}

// nameSchedule adds the name of the schedule with a sender, unless that is empty.
func (shown *item) nameSchedule(what, sender string) {
	name := strings.TrimPrefix(sender, pending.SchedulePrefix)
	shown.Schedule = display.Text(name)
	shown.say(what, name)
}
