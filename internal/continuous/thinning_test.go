//go:build slow

package continuous

import (
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

func TestPointsStayFewAndReachBackAWeek(t *testing.T) {
	t.Parallel()
	var points []*lifecycle.Point
	now := time.Date(2026, 3, 1, 7, 13, 0, 0, time.UTC)
	most := 0
	for end := now.Add(10 * day); now.Before(end); now = now.Add(20 * time.Second) {
		points = append(points, &lifecycle.Point{Time: now})
		for p := surplus(points, now); p != nil; p = surplus(points, now) {
			points = slices.DeleteFunc(points, func(other *lifecycle.Point) bool { return other == p })
		}
		most = max(most, len(points))
	}
	if want := 3 + 60 + 24 + 7 + 4; most > want {
		t.Errorf("there were up to %d points, want at most %d", most, want)
	}
	if back := now.Sub(points[0].Time); back < reach || back > reach+day {
		t.Errorf("the oldest point is %v old", back)
	}
	for i, p := range points[1:] {
		if gap := p.Time.Sub(points[i].Time); gap > max(20*time.Second, spacing(now.Sub(p.Time))) {
			t.Errorf("no point lies in the %v before %v, at %v", gap, p.Time, now)
		}
	}
}

// history is the points of a program, which thins them out whenever it adds one.
type history struct {
	points []*lifecycle.Point
	record uint64
}

func (h *history) write(now time.Time) {
	h.record++
	h.points = append(h.points, &lifecycle.Point{Time: now, Last: h.record})
	h.thin(now)
}

func (h *history) thin(now time.Time) {
	if needsRenewal(h.points, now) {
		again := *h.points[len(h.points)-1]
		again.Seen = now
		h.points = append(h.points, &again)
	}
	for p := surplus(h.points, now); p != nil; p = surplus(h.points, now) {
		h.points = slices.DeleteFunc(h.points, func(other *lifecycle.Point) bool { return other == p })
	}
}

func TestStateOfAnIdleMonthOutlivesTheNextWrite(t *testing.T) {
	t.Parallel()
	var h history
	written := time.Date(2026, 3, 1, 7, 13, 0, 0, time.UTC)
	h.write(written.Add(-30 * day))
	h.write(written)

	now := written
	for wakeups := 0; h.points[0].Last == 1; wakeups++ {
		if wakeups > 8 {
			t.Fatalf("the idle program has woken %d times by %v", wakeups, now)
		}
		now = nextThinning(h.points, now)
		h.thin(now)
	}
	if stayed := now.Sub(written); stayed < reach || stayed > reach+day {
		t.Errorf("the old state has stayed for %v after its replacement", stayed)
	}
	if next := nextThinning(h.points, now); !next.IsZero() {
		t.Errorf("with one state left, the program wakes again at %v", next)
	}
}

func TestWrongClockCostsAtMostTwoDays(t *testing.T) {
	t.Parallel()
	for _, wrong := range []time.Duration{-365 * day, -3 * day, 3 * day, 365 * day} {
		var h history
		now := time.Date(2026, 3, 1, 7, 13, 0, 0, time.UTC)
		for range 10 * 24 {
			now = now.Add(time.Hour)
			h.write(now)
		}
		for second := range 20 {
			h.write(now.Add(wrong + time.Duration(second)*time.Second))
		}
		h.write(now.Add(time.Minute))
		if back := now.Sub(h.points[0].Time); back < reach-longestGap || back > reach+day {
			t.Errorf("after a clock that was off by %v, the oldest point is %v old", wrong, back)
		}
	}
}
