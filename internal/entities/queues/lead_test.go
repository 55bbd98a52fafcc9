package queues_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/queues"
)

// lateBy returns the lead of a command that comes now, and was read so much too late.
func (l *line) lateBy(d int64) queues.Lead {
	return queues.Lead{At: l.now.Machine - d, Came: l.now.Machine}
}

// newHolder returns an entity that is held by a command with a call, which was read too late.
func newHolder(late int64, isStrict bool) *line {
	l := &line{set: queues.Set{IsStrict: isStrict}, now: queues.Time{Machine: start, App: start - late}}
	l.facts = queues.Facts{HeldSince: start, Calls: true, HolderLead: l.lateBy(late)}
	l.resize(1, queues.None)
	return l
}

func (l *line) wantHeld(t *testing.T, when string, want int64) {
	t.Helper()
	if got := l.set.HeldTime(); got != want {
		t.Errorf("%s: the time is held at %d, want %d", when, got, want)
	}
}

func TestLeadGoesOnWithTheClockUntilItHasRunOut(t *testing.T) {
	l := newHolder(5*minute, false)
	l.wantHeld(t, "at first", start-5*minute)
	if want := []queues.Waiting{{Key: "till", Origin: queues.Timers}}; !slices.Equal(l.waiting, want) {
		t.Errorf("the status gets %v, want %v", l.waiting, want)
	}
	l.pass(2 * minute)
	l.wantHeld(t, "after two minutes", start-3*minute)
	l.pass(3 * minute)
	l.wantHeld(t, "after five", 0)
	if l.set.Holds() || len(l.waiting) > 0 {
		t.Errorf("the vnode cannot rest, or the status still has %v", l.waiting)
	}
}

func TestStrictLeadIsUsedUpOnlyByWhatMayNeedATimerOrAFix(t *testing.T) {
	for name, c := range map[string]struct {
		waits queues.Facts
		lasts bool
	}{
		"a call":         {queues.Facts{Calls: true}, true},
		"a short sleep":  {queues.Facts{SleepEnd: start + 30*second}, true},
		"a long sleep":   {queues.Facts{SleepEnd: start + 30*minute}, false},
		"another entity": {queues.Facts{Asks: true}, false},
		"a fix":          {queues.Facts{IsStuck: true}, false},
	} {
		l := newHolder(second, true)
		c.waits.HolderLead = l.facts.HolderLead
		l.facts = c.waits
		l.resize(1, queues.None)
		l.pass(10 * minute)
		if lasts := l.set.HeldTime() == start-second; lasts != c.lasts {
			t.Errorf("%s: the time is held at %d", name, l.set.HeldTime())
		}
	}
}

func TestLeadThatEndsWithinASleepHoldsNothing(t *testing.T) {
	for sleep, want := range map[int64]int64{4 * minute: start - 5*minute, 6 * minute: 0} {
		l := newHolder(5*minute, false)
		l.facts.Calls = false
		l.facts.SleepEnd = start + sleep
		l.turn()
		l.wantHeld(t, fmt.Sprint("a sleep of ", sleep), want)
	}
}

func TestOutageGivesAWaitingCommandItsTime(t *testing.T) {
	l := newHolder(second, false)
	l.pass(10 * second)
	l.now.App = l.now.Machine
	l.turn()
	l.wantHeld(t, "before the outage", 0)
	if l.wakeAt != l.now.App+queues.Reach {
		t.Errorf("its wake-up is at %d, where no search finds it", l.wakeAt)
	}

	l.now.Machine += 30 * minute
	l.now.Outage = queues.Lead{At: l.now.App, Came: l.now.Machine}
	l.turn()
	l.pass(minute)
	l.wantHeld(t, "a minute after it", start+10*second+minute)

	inherited, at := l.set.Send(l.facts.HolderLead, l.now)
	if inherited != l.now.Outage || at != l.set.HeldTime() {
		t.Errorf("what it sends has the lead %v, and holds the time at %d", inherited, at)
	}
}

func TestCommandThatHasSleptThroughAnOutageStopsNothing(t *testing.T) {
	l := newHolder(second, false)
	l.pass(10 * second)
	l.now.Outage = queues.Lead{At: start, Came: start + 60*minute}
	l.now.Machine, l.now.App = start+70*minute, start+70*minute
	l.turn()
	l.wantHeld(t, "once the time has passed it", 0)
}

func TestLateCommandCountsBehindOthersUntilItHasLeft(t *testing.T) {
	l := newHolder(second, false)
	l.facts.QueuedSince = start
	l.facts.FirstLead = l.facts.HolderLead
	l.pass(20 * minute)

	arrival := l.now.Machine
	l.facts.ArrivalLead = l.lateBy(10 * minute)
	l.resize(3, queues.None)
	l.pass(second)
	l.facts.ArrivalLead = l.lateBy(second)
	l.resize(4, queues.None)
	l.pass(9 * second)
	l.wantHeld(t, "while it is queued", arrival-10*minute+10*second)

	l.facts.QueuedSince = arrival + second
	l.resize(1, queues.None)
	l.wantHeld(t, "afterwards", 0)
}

func TestSearchHoldsTheTimeWhileTurnsAreLeft(t *testing.T) {
	now := queues.Time{Machine: start, App: start - minute}
	for _, c := range []struct {
		isBehind    bool
		after, want int64
	}{{false, 0, 0}, {true, second, now.App}, {true, minute, 0}} {
		s := queues.NewSearch(now)
		s.Woken(c.isBehind, queues.Time{Machine: start + c.after, App: now.App})
		if got := s.HeldTime(); got != c.want {
			t.Errorf("%+v: it holds the time at %d", c, got)
		}
	}
}
