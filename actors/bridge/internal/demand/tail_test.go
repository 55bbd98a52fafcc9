package demand_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/bridge/internal/demand"
)

// liveLog is a model of a log that grows steadily, with one parser.
type liveLog struct {
	every, takes time.Duration // between two lines, and to parse one
	pushes       bool          // the producer sends a demanded line as soon as it exists
}

// run returns how many messages were sent for some lines, and the longest time until one of the
// second half was ready. By then the window has learnt how slow the parser is.
func (l liveLog) run(t *testing.T, lines uint64) (sent int, longest time.Duration) {
	t.Helper()
	w := demand.NewWindow(size, 0)
	var mailbox []uint64
	var demanded, newest, fed uint64
	var busyUntil time.Duration
	for at := time.Duration(0); fed < lines; at += step {
		if at > time.Hour {
			t.Fatalf("%+v: only %d lines have passed", l, fed)
		}
		for newest < min(uint64(at/l.every), lines) {
			newest++
			if l.pushes && newest <= demanded {
				mailbox = append(mailbox, newest)
				sent++
			}
		}

		now := time.Unix(0, 0).Add(at)
		w.Observe(now)
		ranges := w.Demand(now)
		if ranges == nil {
			ranges = w.Look(now, false)
		}
		for _, r := range ranges {
			demanded = max(demanded, r.To)
			for n := r.From; n <= min(r.To, newest); n++ {
				mailbox = append(mailbox, n)
				sent++
			}
			w.Has(newest)
		}

		if len(mailbox) == 0 {
			busyUntil = at + step + l.takes
		}
		for len(mailbox) > 0 && busyUntil <= at {
			w.Arrive(mailbox[0])
			mailbox = mailbox[1:]
			busyUntil += l.takes
		}
		if ready, some := w.Ready(); some {
			if ready.From > lines/2 {
				longest = max(longest, at-time.Duration(ready.From)*l.every)
			}
			fed = ready.To
			w.Fed(fed)
		}
	}
	return sent, longest
}

func TestLinesOfALiveLogAreSentSoonAndMostlyOnce(t *testing.T) {
	const lines = 500
	for _, l := range []liveLog{
		{every: time.Millisecond},
		{every: 100 * time.Millisecond},
		{every: 5 * time.Second},
		{every: 100 * time.Millisecond, takes: 80 * time.Millisecond},
		{every: time.Second, takes: 800 * time.Millisecond},
	} {
		for _, l.pushes = range []bool{false, true} {
			// A parser that is busy for 80 % of the time could not keep up with a quarter more.
			sent, longest := l.run(t, lines)
			if sent > lines*6/5 || longest > 300*time.Millisecond+8*l.takes {
				t.Errorf("%+v: %d messages for %d lines, and a delay of up to %v", l, sent, lines, longest)
			}
		}
	}
}
