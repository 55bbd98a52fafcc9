package findings

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file finds out which findings have one cause. It has only their texts, since members of older
// releases report them too. A text that it does not know stays a cause of its own.

const (
	// noticeTime is how long before the record of a failover its effects may begin.
	noticeTime = 15 * time.Second
	// settleTime is how long after it they may begin, and how long they may last. A longer wait is a fault.
	settleTime = time.Minute
)

const adviceAfterFailover = "Such waits are usual after a failover, while sources and vnodes move. " +
	"Each should end by itself within a minute."

// relate sets the fields Cause, Failover and Listed of findings that have causes before their effects.
func relate(all []Finding, o api.Overview) {
	for i := range all {
		f, earlier := &all[i], all[:i]
		f.Cause = i + 1
		f.Listed = listedAs(f)

		cause := slices.IndexFunc(earlier, func(c Finding) bool { return explains(&c, f) })
		if cause < 0 {
			f.Failover = failoverBehind(f, o)
			cause = slices.IndexFunc(earlier, func(c Finding) bool { return repeats(&c, f) })
		}
		if cause >= 0 {
			f.Cause = earlier[cause].Cause
		}
		if f.Failover != "" {
			f.Advice = adviceAfterFailover
		}
	}
}

// explains reports whether one finding is the reason for another.
func explains(cause, effect *Finding) bool {
	switch api.ProblemKind(cause.Kind) {
	case api.ProblemStore, api.ProblemBlocked, api.ProblemMember:
		return waitsForCommit(effect)
	case api.ProblemCall:
		return slices.Contains(awaitedCall(effect), cause.Listed)
	default:
		return false
	}
}

// repeats reports whether two findings say the same of several members, sources or outputs.
func repeats(a, b *Finding) bool {
	if a.Failover != "" || b.Failover != "" {
		return a.Failover == b.Failover
	}
	return a.Kind == b.Kind && a.Advice == b.Advice && (a.Title == b.Title || a.Detail == b.Detail)
}

func waitsForCommit(f *Finding) bool {
	return f.Kind == string(api.ProblemSeal) || f.Kind == string(api.ProblemWaiting)
}

// failoverBehind returns the lost member for whose failover something only waits; empty if there is none.
func failoverBehind(f *Finding, o api.Overview) string {
	// A source that has returned an error has another title.
	opens := f.Kind == string(api.ProblemSource) && strings.HasPrefix(f.Title, "wait to ")
	if !opens && !waitsForCommit(f) || f.Lasts >= settleTime {
		return ""
	}
	member := slices.IndexFunc(o.Members, func(m api.MemberOverview) bool { return m.Instance == f.Instance })
	began := o.Members[member].At.Add(-f.Lasts)
	for _, x := range o.Incidents {
		after := began.Sub(x.At)
		if x.Kind == "failover" && after > -noticeTime && after < settleTime {
			return x.Instance
		}
	}
	return ""
}

// listedAs returns the value of [Finding].Listed.
func listedAs(f *Finding) string {
	if f.Kind != string(api.ProblemCall) && f.Kind != string(api.ProblemCommand) {
		return ""
	}
	for _, prefix := range []string{"call ", "make the calls of "} { // they fail, or are paused
		if callType, found := strings.CutPrefix(f.Title, prefix); found {
			return listedCall(callType)
		}
	}
	switch f.Title {
	case pending.EndingHold:
		return string(pending.Holding)
	case "run a command that waits":
		return string(pending.Waiting)
	}
	return ""
}

func listedCall(callType string) string { return string(pending.Call) + " " + callType }

// waitForCall finds the kind of a holder, and the name of its oldest call. A key is skipped as a whole,
// since it may have any text.
var waitForCall = regexp.MustCompile(
	`"([^".]+)\.[^"]*" holds entity "(?:[^"\\]|\\.)*": it has waited for \S+ now for the call ([^\s,:]+)`)

// awaitedCall returns the names that [listedAs] may give to the call for which a holder only waits.
func awaitedCall(f *Finding) []string {
	if f.Title != pending.EndingHold {
		return nil
	}
	found := waitForCall.FindStringSubmatch(f.Detail)
	if found == nil {
		return nil
	}
	kind, name := found[1], found[2]
	return []string{listedCall(kind + "." + name), listedCall("*." + name)} // any kind may make the second
}
