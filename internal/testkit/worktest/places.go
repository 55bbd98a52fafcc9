package worktest

import (
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// Cases returns all names that [CaseOf] has.
func Cases() []string {
	return []string{
		"timer", "call", "schedule", "next", "stuck", "behind", "queued", "passing", "stretch",
		"holder", "request", "stepcall", "result", "resting", "woken", "stalled", "review",
	}
}

// CaseOf names the place of a listed item, and tells the different things in one place apart.
func CaseOf(x *pending.Stored) string {
	switch place := work.PlaceOf(x); {
	case place == work.Timers:
		return "timer"
	case place == work.Calls:
		return "call"
	case place == work.Schedules:
		return "schedule"
	case place == work.Ready && x.Fault == "":
		return "next"
	case place == work.Ready:
		return "stuck"
	case x.IsStretch():
		return "stretch"
	case place == work.Queue && x.Repeats > 0:
		return "passing"
	case place == work.Queue:
		return "queued"
	case x.From == pending.EndedStep:
		return "result"
	case place == work.Steps && x.Call == "":
		return "request"
	case place == work.Steps:
		return "stepcall"
	default:
		return place.String()
	}
}
