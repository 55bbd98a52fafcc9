//go:build slow

package stores_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/window"
)

// tick is an event of a key at a minute.
type tick struct {
	Key    string
	Minute int
}

// The ticks before and after the crash, in the order of their times. The key d gets no tick after the crash, so only its
// stored wake-up can finish it. The key a has a matched pair that still waits in the join.
var (
	beforeCrash = []tick{{"a", 1}, {"b", 2}, {"c", 3}, {"a", 4}, {"b", 11}, {"c", 12}, {"a", 13}, {"d", 14}, {"a", 16}}
	afterCrash  = []tick{{"c", 17}, {"b", 18}, {"a", 19}, {"c", 26}, {"a", 27}}
)

// span is the gap of a session, the reach of the join, the life of a key, and the delay of a timer, in minutes.
const span = 6

func minute(n int) time.Time {
	return time.Date(1999, 1, 1, 0, n, 0, 0, time.UTC)
}

// TestReleasedWindowsContinue covers the states of package window, with their wake-ups.
func TestReleasedWindowsContinue(t *testing.T) {
	t.Parallel()
	out := sheaf.NewOutput[string]("lines")
	emitList := func(t *sheaf.Turn, key string, minutes []int) { out.Emit(t, fmt.Sprint(key, minutes)) }
	add := func(minutes *[]int, e tick) { *minutes = append(*minutes, e.Minute) }

	sliding := window.Aggregate[string, tick, []int]{
		Windows: window.Sliding(10*time.Minute, 5*time.Minute), Add: add,
		Close: func(t *sheaf.Turn, key string, w window.Span, minutes []int) {
			out.Emit(t, fmt.Sprint(key, minutes, w.Start.Sub(minute(0)).Minutes(), w.End.Sub(minute(0)).Minutes()))
		},
	}
	timed[window.Open[[]int]]{out, sliding.Update, sliding.Wake, plainSliding}.run(t, "sliding")

	sessions := window.Aggregate[string, tick, []int]{
		Windows: window.Sessions(span * time.Minute), Add: add,
		Merge: func(minutes *[]int, later []int) { *minutes = append(*minutes, later...) },
		Close: func(t *sheaf.Turn, key string, _ window.Span, minutes []int) { emitList(t, key, minutes) },
	}
	timed[window.Open[[]int]]{out, sessions.Update, sessions.Wake, plainSessions}.run(t, "sessions")

	expiry := window.Expiry[string, tick, []int]{
		After: span * time.Minute, Expired: emitList,
		Apply: func(_ *sheaf.Turn, minutes *[]int, e tick) error { add(minutes, e); return nil },
	}
	timed[window.Expiring[[]int]]{out, expiry.Update, expiry.Wake, plainSessions}.run(t, "expiry")

	alone := func(t *sheaf.Turn, key string, m int) { emitList(t, key, []int{m}) }
	join := window.Join[string, int, int]{
		Within: span * time.Minute, LeftAlone: alone, RightAlone: alone,
		Match: func(t *sheaf.Turn, key string, even, odd int) { emitList(t, key, []int{even, odd}) },
	}
	joinUpdate := func(t *sheaf.Turn, sides *window.Sides[int, int], e tick) error {
		if e.Minute%2 == 0 {
			return join.Left(t, sides, e.Minute)
		}
		return join.Right(t, sides, e.Minute)
	}
	timed[window.Sides[int, int]]{out, joinUpdate, join.Wake, plainJoin}.run(t, "join")

	setTimer := func(t *sheaf.Turn, timers *window.Timers, e tick) error {
		timers.Set(t, strconv.Itoa(e.Minute), minute(e.Minute+span))
		return nil
	}
	fire := func(t *sheaf.Turn, key string, timers *window.Timers) error {
		for name := range timers.Due(t) {
			out.Emit(t, fmt.Sprint(key, " ", name))
		}
		if len(*timers) == 0 {
			t.Delete()
		}
		return nil
	}
	timed[window.Timers]{out, setTimer, fire, plainTimers}.run(t, "timers")
}

// timed is an app with event time that emits lines.
type timed[S any] struct {
	out    *sheaf.Output[string]
	update func(*sheaf.Turn, *S, tick) error
	wake   func(*sheaf.Turn, string, *S) error
	plain  func(key string, minutes []int) []string // returns the lines of a key without Sheaf
}

func (a timed[S]) run(t *testing.T, name string) {
	releasetest.Script{Name: name, Virtual: true, Write: a.write, Continue: a.resume}.Run(t)
}

func (a timed[S]) open(t *testing.T, dir string, to *sink[string]) (*sheaf.Instance[string, tick, S], *sheaf.Resumable[tick]) {
	in, err := sheaf.Open(t.Context(), smallStore(filepath.Join(dir, "store")), sheaf.App[string, tick, S]{
		Name:   "ticks",
		KeyOf:  func(e tick) string { return e.Key },
		TimeOf: func(e tick) time.Time { return minute(e.Minute) },
		Update: a.update, Wake: a.wake, Outputs: []sheaf.Outlet{a.out.To(to)},
	})
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	ticks, err := in.Resumable(t.Context(), "ticks")
	must(t, err)
	return in, ticks
}

func (a timed[S]) write(t *testing.T, dir string) {
	var to sink[string]
	in, ticks := a.open(t, dir, &to)
	must(t, ticks.SendBatch(t.Context(), 1, beforeCrash))
	pass(10 * time.Second)
	releasetest.Crash(in)
	save(t, filepath.Join(dir, "sink.json"), &to)
}

func (a timed[S]) resume(t *testing.T, dir, _ string) {
	var to sink[string]
	load(t, filepath.Join(dir, "sink.json"), &to)
	before := to.all()
	in, ticks := a.open(t, dir, &to)
	pass(10 * time.Second)
	if open := scanned(t, in); len(open) != 4 || len(before) == 0 || !slices.Equal(to.all(), before) {
		t.Fatalf("at the start: got the states %v and the lines %q; want four open keys and only the earlier lines %q", open, to.all(), before)
	}

	all := slices.Concat(beforeCrash, afterCrash)
	must(t, ticks.SendBatch(t.Context(), 1, append(all, tick{"last", 1000}))) // the last tick only moves the time
	pass(10 * time.Second)
	minutes := map[string][]int{}
	for _, e := range all {
		minutes[e.Key] = append(minutes[e.Key], e.Minute)
	}
	var want []string
	for key := range minutes {
		want = append(want, a.plain(key, minutes[key])...)
	}
	if got := sortedText(to.all()); !slices.Equal(got, sortedText(want)) {
		t.Errorf("lines:\ngot  %q\nwant %q", got, sortedText(want))
	}
	if open := scanned(t, in); len(open) != 1 {
		t.Errorf("at the end: got the states %v, want only that of the last tick", open)
	}
}

func plainSliding(key string, minutes []int) (lines []string) {
	for start := -5; start <= slices.Max(minutes); start += 5 {
		within := slices.DeleteFunc(slices.Clone(minutes), func(m int) bool { return m < start || m >= start+10 })
		if len(within) > 0 {
			lines = append(lines, fmt.Sprint(key, within, start, start+10))
		}
	}
	return lines
}

func plainSessions(key string, minutes []int) (lines []string) {
	first := 0
	for i := range minutes {
		if i+1 == len(minutes) || minutes[i+1]-minutes[i] >= span {
			lines, first = append(lines, fmt.Sprint(key, minutes[first:i+1])), i+1
		}
	}
	return lines
}

func plainJoin(key string, minutes []int) (lines []string) {
	for _, m := range minutes {
		matched := false
		for _, other := range minutes {
			if other%2 == m%2 || max(m-other, other-m) > span {
				continue
			}
			if matched = true; m%2 == 0 {
				lines = append(lines, fmt.Sprint(key, []int{m, other}))
			}
		}
		if !matched {
			lines = append(lines, fmt.Sprint(key, []int{m}))
		}
	}
	return lines
}

func plainTimers(key string, minutes []int) (lines []string) {
	for _, m := range minutes {
		lines = append(lines, fmt.Sprint(key, " ", m))
	}
	return lines
}
