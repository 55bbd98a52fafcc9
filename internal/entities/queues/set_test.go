package queues_test

import (
	"cmp"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/queues"
)

const (
	second = 1_000
	minute = 60 * second

	start   = 100 * minute // by the machine's clock
	appTime = 60 * minute  // the app lags
)

// line is the queue of one entity in a vnode that seals once a second.
type line struct {
	set     queues.Set
	facts   queues.Facts
	now     queues.Time
	waiting []queues.Waiting
	wakeAt  int64
}

// newLine returns a queue that a source has just filled with a backlog.
func newLine(length int) *line {
	l := &line{now: queues.Time{Machine: start, App: appTime}}
	l.facts = queues.Facts{HeldSince: start, Watermark: appTime, Since: start}
	l.resize(length, queues.Lengthens)
	return l
}

func (l *line) resize(length int, arrival queues.Pressure) {
	l.facts.Length = length
	l.facts.IsLong = length > 1000
	l.facts.IsShort = length <= 500
	l.facts.HasRoom = length <= 50_000
	l.facts.Arrival = arrival
	if length == 0 {
		l.facts = queues.Facts{IsShort: true, HasRoom: true}
	}
	l.wakeAt = l.set.Observe("till", "log", &l.facts, l.now)
	l.listen()
}

func (l *line) listen() {
	if all, isChanged := l.set.Changed(); isChanged {
		l.waiting = all
	}
}

// pass lets milliseconds pass, with a seal at each full second.
func (l *line) pass(d int64) {
	for end := l.now.Machine + d; l.now.Machine < end; {
		l.now.Machine = min(end, (l.now.Machine/second+1)*second)
		if l.now.Machine%second == 0 {
			l.set.Sealed(l.now)
			l.listen()
		}
	}
}

// run lets commands leave, each after some milliseconds.
func (l *line) run(commands int, each int64) {
	for range commands {
		l.pass(each)
		l.facts.HeldSince = l.now.Machine
		l.resize(l.facts.Length-1, queues.None)
	}
}

// restart begins a new activation, in which the entity has its first turn.
func (l *line) restart() {
	l.set = queues.Set{Began: l.now.Machine}
	l.waiting = nil
	l.resize(l.facts.Length, queues.None)
}

func (l *line) want(t *testing.T, when string, inputWaits, timersWait bool) {
	t.Helper()
	if got := slices.Contains(l.waiting, queues.Waiting{Key: "till", Origin: "log"}); got != inputWaits {
		t.Errorf("%s: the input waits: %v, want %v", when, got, inputWaits)
	}
	if got := l.set.HeldTime() != 0; got != timersWait {
		t.Errorf("%s: timers wait: %v, want %v", when, got, timersWait)
	}
}

func TestLongQueueThatMovesHoldsTheTimeUntilItIsEmpty(t *testing.T) {
	l := newLine(3000)
	l.run(2400, 100)
	l.want(t, "above half", true, true)
	l.run(599, 100)
	l.want(t, "at the last command", false, true)
	if want := []queues.Waiting{{Key: "till", Origin: queues.Timers}}; !slices.Equal(l.waiting, want) {
		t.Errorf("the status gets %v, want %v", l.waiting, want)
	}
	l.run(1, 100)
	l.want(t, "while its last commands are in flight", false, true)
	l.pass(2 * second)
	l.want(t, "at the end", false, false)
	if l.set.Holds() || len(l.waiting) > 0 {
		t.Errorf("the vnode cannot rest, or the status still has %v", l.waiting)
	}
}

func TestQuickQueueOutlastsAHiccupButNoDeadService(t *testing.T) {
	l := newLine(3000)
	l.run(1000, 100)
	l.pass(55 * second)
	l.want(t, "in a hiccup", true, true)
	l.pass(10 * second)
	l.want(t, "after a minute", false, false)
	l.run(3, 100)
	l.want(t, "once it moves again", false, true)
}

func TestQueueThatCrawlsStands(t *testing.T) {
	for _, each := range []int64{3_200, 5 * second, 20 * second} {
		l := newLine(3000)
		l.run(20, each)
		for range 20 {
			l.run(1, each)
			l.resize(l.facts.Length+1, queues.Lengthens)
			l.want(t, "right after a command", false, false)
		}
	}
}

func TestShortQueueHoldsTheTimeForAMinuteThoughItMoves(t *testing.T) {
	l := newLine(400)
	l.run(59, second)
	l.want(t, "in the first minute", false, true)
	l.run(2, second)
	l.want(t, "afterwards", false, false)
}

func TestNothingWaitsForALongSleep(t *testing.T) {
	l := newLine(3000)
	l.facts.SleepEnd = start + 5*minute
	l.resize(3001, queues.Lengthens)
	l.pass(2 * second)
	l.want(t, "in the sleep", false, false)
}

func TestFullQueueHoldsItsInputThoughItStands(t *testing.T) {
	l := newLine(100_000)
	l.resize(100_001, queues.Fills)
	l.pass(10 * minute)
	l.want(t, "while it stands", true, false)
	l.resize(50_000, queues.None)
	l.want(t, "with room", false, false)
}

func TestEntityIsWokenToReleaseItsInput(t *testing.T) {
	l := &line{now: queues.Time{Machine: start, App: start}, facts: queues.Facts{HeldSince: start}}
	l.resize(3000, queues.Lengthens)
	l.want(t, "at first", true, false)
	l.now = queues.Time{Machine: l.wakeAt, App: l.wakeAt}
	l.resize(3000, queues.None)
	l.want(t, "after the wake-up", false, false)
	if l.now.Machine != start+3*second || l.wakeAt != 0 {
		t.Errorf("woken after %d ms, and next at %d; want 3,000 ms, and never", l.now.Machine-start, l.wakeAt)
	}
}

func TestLaterCommandsOfEntitiesDoNotStopTheTime(t *testing.T) {
	l := newLine(1001)
	l.facts.Watermark = start // its arrival
	l.run(900, 100)
	if got := l.set.HeldTime(); got != appTime {
		t.Errorf("a command of the long queue holds the time at %d, want %d", got, appTime)
	}
	const later = start + 80*second
	l.facts.Watermark = later
	l.run(30, 100)
	if got := l.set.HeldTime(); got != later {
		t.Errorf("a later command holds the time at %d, want %d", got, later)
	}
}

func TestCommandThatArrivesSoonAfterThePeakBelongsToTheBacklog(t *testing.T) {
	for _, outage := range []int64{0, 10 * minute} {
		l := newLine(2000)
		l.run(40, 100)
		l.now.Machine += outage
		l.run(40, 100)
		arrival := l.now.Machine
		l.resize(l.facts.Length+1, queues.None)

		l.run(1800, 100)
		l.facts.Watermark, l.facts.Since = arrival, arrival
		l.run(100, 100)
		if got := l.set.HeldTime(); got != appTime {
			t.Errorf("after an outage of %d ms it holds the time at %d, want %d", outage, got, appTime)
		}
	}
}

func TestNewActivationHoldsTheTimeForAQueueThatWasNotOvertaken(t *testing.T) {
	l := newLine(3000)
	l.run(2900, 100)
	l.now.Machine += 60 * minute
	l.restart()
	l.pass(50 * second)
	l.want(t, "after the restart", false, true)
	if l.wakeAt != appTime+1 {
		t.Errorf("the wake-up is at %d, want %d", l.wakeAt, appTime+1)
	}
	l.run(90, second)
	l.want(t, "while it moves", false, true)

	l.now.App = l.now.Machine
	l.restart()
	l.want(t, "once it was overtaken", false, false)
}

func TestQueueIsExcusedForOneOutage(t *testing.T) {
	l := newLine(3000)
	l.run(1000, 100)
	for _, timersWait := range []bool{true, false} {
		l.now.Machine += 10 * minute
		l.resize(l.facts.Length, queues.None) // a turn within the outage
		l.now.Machine += 10 * minute
		l.pass(50 * second)
		l.want(t, "after an outage", false, timersWait)
	}
}

// circle lets each command send itself again, while the app's time follows its hold.
func (l *line) circle(commands int, each int64) {
	arrivals := slices.Repeat([]int64{l.facts.Since}, l.facts.Length)
	for range commands {
		l.now.Machine += each
		l.set.Sealed(l.now)
		arrivals = append(arrivals[1:], l.now.Machine)
		l.facts.Watermark, l.facts.Since, l.facts.HeldSince = arrivals[0], arrivals[0], l.now.Machine
		l.resize(l.facts.Length-1, queues.None)
		l.resize(l.facts.Length+1, queues.None)
		l.now.App = max(l.now.App, cmp.Or(l.set.HeldTime(), l.now.Machine))
	}
}

func TestQueueThatNeverShrinksDelaysTheTimeByOneRound(t *testing.T) {
	for _, c := range []struct{ length, each int64 }{{1100, 500}, {3, 12 * second}, {900, 12 * second}} {
		l := newLine(int(c.length))
		l.circle(5000, c.each)
		if lag := l.now.Machine - l.now.App; lag > min((c.length+2)*c.each, 10*minute) {
			t.Errorf("%d commands of %d ms: the time lags by %d ms", c.length, c.each, lag)
		}
	}
}

func TestQueueThatWasOvertakenStopsTheTimeNoMore(t *testing.T) {
	l := newLine(3000)
	l.run(50, 1)
	l.pass(2 * minute) // it waits for a timer
	l.now.App = l.now.Machine
	l.run(50, 1)
	l.want(t, "after the timer", false, false)
}

func TestSearchLetsTheTimeTakeOneStep(t *testing.T) {
	now, stepped := queues.Time{Machine: start, App: appTime}, queues.Time{Machine: start, App: appTime + 1}
	s := queues.NewSearch(appTime)
	want := func(when string, held int64) {
		t.Helper()
		if got := s.HeldTime(); got != held {
			t.Errorf("%s: it holds the time at %d, want %d", when, got, held)
		}
	}
	s.Woken(appTime+1, false, now)
	want("before the step", appTime+1)
	s.Woken(appTime+1, true, stepped)
	want("while wake-ups are left", appTime+1)
	stepped.Machine += minute
	s.Woken(appTime+1, true, stepped)
	want("if they never end", 0)

	s = queues.NewSearch(appTime)
	s.Woken(appTime+2, false, now)
	want("without such a wake-up", 0)
}
