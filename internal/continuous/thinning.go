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

// longestGap is the most that the time from one point to the next counts. A longer one may as well come
// from a wrong clock as from a program that was down. One that runs leaves none: see needsRenewal.
const longestGap = 2 * day

// ages returns for each point how much time has passed since. It believes no date, only the steps from
// each to the next. A step back counts nothing, and neither does the leap that makes up for it. So a
// wrong clock costs at most longestGap of the reach.
func ages(points []*lifecycle.Point, now time.Time) []time.Duration {
	all := make([]time.Duration, len(points))
	var setBack time.Duration // that no leap has made up for
	for i, p := range points {
		next := now
		if i+1 < len(points) {
			next = points[i+1].Dated()
		}
		switch gap := next.Sub(p.Dated()); {
		case gap < 0:
			setBack -= gap
		case gap > longestGap:
			madeUp := min(setBack, gap)
			setBack -= madeUp
			all[i] = min(gap-madeUp, longestGap)
		default:
			all[i] = gap
		}
	}
	for i := len(all) - 2; i >= 0; i-- {
		all[i] += all[i+1]
	}
	return all
}

// surplus returns the oldest point that is no longer needed; nil if there is none. The newest always is.
//
// A point is the state until the next one, so its age counts from there. After a month without a
// write, a restore can then still undo the first new one.
func surplus(points []*lifecycle.Point, now time.Time) *lifecycle.Point {
	age := ages(points, now)
	for i := range len(points) - 1 {
		replacedFor := age[i+1]
		period := spacing(replacedFor)
		isSamePeriod := period > 0 && points[i].Dated().Truncate(period).Equal(points[i+1].Dated().Truncate(period))
		if replacedFor >= reach || isSamePeriod {
			return points[i]
		}
	}
	return nil
}

// hasOlderState reports whether some point has another state than the newest.
func hasOlderState(points []*lifecycle.Point) bool {
	oldest, newest := points[0], points[len(points)-1]
	return oldest.Store != newest.Store || oldest.Last != newest.Last
}

// needsRenewal reports whether an idle program should publish its newest point again. It does so each
// day while older states are left, so that the days on which it runs count towards their expiry.
func needsRenewal(points []*lifecycle.Point, now time.Time) bool {
	return hasOlderState(points) && now.Sub(points[len(points)-1].Dated()).Abs() >= day
}

// nextThinning returns when an idle program must look at its points again; zero for never.
func nextThinning(points []*lifecycle.Point, now time.Time) time.Time {
	if !hasOlderState(points) {
		return time.Time{}
	}
	untilRenewal := day - now.Sub(points[len(points)-1].Dated())
	untilExpiry := reach - ages(points, now)[1]
	return now.Add(min(untilRenewal, untilExpiry))
}

// StillHolds says for how long a location keeps what was erased from its store at a time. The point
// that replaces the last one with that data may be a day later, once the others are thinned out. Before
// that, a pack may keep the data until a listing finds its unpacking due.
func StillHolds(location string, erased time.Time) string {
	return fmt.Sprintf("the continuous backup in %s holds the erased data until %s, if the program runs until then: "+
		"to remove it sooner, give the program a new state.backup, and delete the old location",
		location, erased.Add(reach+day+2*unpackEvery).UTC().Format(time.RFC3339))
}
