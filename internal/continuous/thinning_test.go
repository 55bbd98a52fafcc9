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

func TestStateOfAnIdleMonthOutlivesTheNextWrite(t *testing.T) {
	t.Parallel()
	now := time.Now()
	points := []*lifecycle.Point{{Time: now.Add(-30 * day)}, {Time: now}}
	if p := surplus(points, now.Add(reach-time.Second)); p != nil {
		t.Errorf("the point of %v goes within a week of its replacement", p.Time)
	}
	if p := surplus(points, expiry(points)); p != points[0] {
		t.Errorf("at its expiry, %v goes", p)
	}
}
