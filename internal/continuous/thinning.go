package continuous

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

const day = 24 * time.Hour

// reach is how far back a restore can go.
const reach = 7 * day

// spacing returns the length of the periods of which the last point stays, by how long ago a point was
// replaced. At most about 220 points stay.
func spacing(replacedFor time.Duration) time.Duration {
	switch {
	case replacedFor < time.Minute:
		return 0
	case replacedFor < time.Hour:
		return time.Minute
	case replacedFor < day:
		return time.Hour
	}
	return day
}

// surplus returns the oldest point that is no longer needed; nil if there is none. The newest always is.
//
// A point is the state until the next one, so its age counts from there. After a month without a
// write, a restore can then still undo the first new one.
func surplus(points []*lifecycle.Point, now time.Time) *lifecycle.Point {
	for i := range len(points) - 1 {
		p, next := points[i], points[i+1]
		replacedFor := now.Sub(next.Time)
		period := spacing(replacedFor)
		if replacedFor >= reach || period > 0 && p.Time.Truncate(period).Equal(next.Time.Truncate(period)) {
			return p
		}
	}
	return nil
}

// expiry returns when the oldest point passes out of reach; zero if it is the only one.
func expiry(points []*lifecycle.Point) time.Time {
	if len(points) < 2 {
		return time.Time{}
	}
	return points[1].Time.Add(reach)
}

// StillHolds says for how long a location keeps what was erased from its store at a time. The point
// that replaces the last one with that data may be a day later, once the others are thinned out.
func StillHolds(location string, erased time.Time) string {
	return fmt.Sprintf("the continuous backup in %s holds the erased data until %s, if the program runs then: "+
		"to remove it sooner, give the program a new state.backup, and delete the old location",
		location, erased.Add(reach+day).UTC().Format(time.RFC3339))
}
