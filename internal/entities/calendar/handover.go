package calendar

import (
	"math/bits"
	"time"
)

// Former is a rule that is being replaced. Its times between Since and Next have had their turn.
type Former struct {
	Rule  *Rule
	Since int64 // up to which it has neither made nor owed a run; 0 if that no longer matters
	Next  int64 // its first time after now
}

// Succeed returns the first time of a rule that replaces another one now.
//
// If both are due once a day, the time of day may move across the present. So the new rule takes the
// date that the old one still owes, even if its time has passed, unless that was before the old rule
// began. And it leaves the dates out that the old one has had.
func (r *Rule) Succeed(old Former, now int64) int64 {
	if r.fields == nil && r.every == old.Rule.every {
		return old.Next // only the zone differs
	}
	first := r.Next(now)
	if !r.isDaily() || !old.Rule.isDaily() {
		return first
	}
	if owed := max(r.firstFrom(old.Rule.dateOf(old.Next)), r.Next(old.Since)); owed <= now {
		return owed
	}
	for old.hasHad(r.dateOf(first)) {
		first = r.Next(first)
	}
	return first
}

// Begin returns the [Former].Since of a rule that begins anew. Only a daily rule needs one.
func (r *Rule) Begin(now int64) int64 {
	if !r.isDaily() {
		return 0
	}
	return now
}

// Inherit returns the [Former].Since of a rule that succeeds another at first. So a third rule finds
// the same dates owed and had.
func (r *Rule) Inherit(old Former, first, now int64) int64 {
	if !r.isDaily() || !old.Rule.isDaily() {
		return r.Begin(now)
	}
	since := now
	if first <= now || r.dateOf(first).Equal(old.Rule.dateOf(old.Next)) {
		since = old.Since // it owes what the old rule did
	}

	// Its times before first stand for runs only on the dates that have had one. The dates of two
	// zones are at most two days apart.
	for at := r.firstFrom(r.dateOf(now).AddDate(0, 0, -2)); at < first; at = r.Next(at) {
		if old.hasHad(r.dateOf(at)) {
			since = min(since, at-1)
		} else {
			since = max(since, at)
		}
	}
	return since
}

// Forgets returns the date of an old rule's last run, if this rule succeeds it at first and would not know
// that the date has had its run, as a weekly rule on another day would not. Otherwise it returns 0.
// A date is its midnight in UTC, in milliseconds.
func (r *Rule) Forgets(old Former, first, now int64) int64 {
	today := old.Rule.dateOf(now)
	successor := Former{Rule: r, Next: first}
	if !old.hasHad(today) || successor.hasHad(today) {
		return 0
	}
	return today.UnixMilli()
}

// After returns a time of the rule, or the next one that is not on such a date.
func (r *Rule) After(date, at int64) int64 {
	if date != 0 && r.isDaily() && r.dateOf(at).UnixMilli() == date {
		return r.Next(at)
	}
	return at
}

// isDaily reports whether a rule is a cron with one time of day.
func (r *Rule) isDaily() bool {
	const values = 1<<60 - 1 // the parser marks a star in a higher bit
	return r.fields != nil && bits.OnesCount64(r.fields.Minute&values) == 1 && bits.OnesCount64(r.fields.Hour&values) == 1
}

// dateOf returns the date of a time in the rule's zone, as its midnight in UTC.
func (r *Rule) dateOf(at int64) time.Time {
	year, month, day := r.Time(at).Date()
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// firstFrom returns the first time on or after a date.
func (r *Rule) firstFrom(date time.Time) int64 {
	at := r.Next(date.AddDate(0, 0, -1).UnixMilli()) // no zone is a day ahead
	for r.dateOf(at).Before(date) {
		at = r.Next(at)
	}
	return at
}

// hasHad reports whether the rule is daily, and a date has had its turn.
func (f Former) hasHad(date time.Time) bool {
	if !f.Rule.isDaily() {
		return false
	}
	at := f.Rule.firstFrom(date)
	return f.Since < at && at < f.Next && f.Rule.dateOf(at).Equal(date)
}
