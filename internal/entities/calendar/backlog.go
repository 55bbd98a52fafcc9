package calendar

// maxCounted bounds the times of a cron that are counted, so that a clock which jumps by centuries
// does not hold up a turn.
const maxCounted = 100_000

const minute = 60_000

// backlog is a question to [Rule.Newest], with its answer.
type backlog struct {
	due, minute int64
	keep        int

	first, older int64
}

// Newest keeps the newest times from one that is due up to now, at least one. It returns the first
// that it keeps, and the number of the older ones.
func (r *Rule) Newest(due, now int64, keep int) (first, older int64) {
	if r.fields == nil {
		older = max((now-due)/r.every+1-int64(keep), 0)
		return due + older*r.every, older
	}
	if now-due < int64(keep)*minute {
		return due, 0 // a cron has at most one time in a minute
	}
	if b, ok := r.last.Load().(*backlog); ok && b.due == due && b.minute == now/minute && b.keep == keep {
		return b.first, b.older
	}
	first = r.firstKept(due, now, keep)
	for at := due; at < first && older < maxCounted; at = r.Next(at) {
		older++
	}
	r.last.Store(&backlog{due, now / minute, keep, first, older})
	return first, older
}

// firstKept looks back from now in growing spans, so its cost does not depend on the age of due.
func (r *Rule) firstKept(due, now int64, keep int) int64 {
	for span := int64(keep) * minute; ; span *= 4 {
		var times []int64
		for at := r.Next(max(now-span, due)); at <= now; at = r.Next(at) {
			times = append(times, at)
		}
		if len(times) >= keep {
			return times[len(times)-keep]
		}
		if now-span <= due {
			return due
		}
	}
}
