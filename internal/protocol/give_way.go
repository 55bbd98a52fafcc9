package protocol

import (
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/record/yieldhint"
)

const (
	busyGap     = 400 * time.Millisecond // records that are further apart leave room for other writers
	tryRequests = 8                      // on a slow store they need the time of so many requests
	lookEvery   = time.Second            // between two looks of a busy coordinator for a yield hint
	lookInPause = 50 * time.Millisecond  // between two looks for its withdrawal
	shortestWay = 2 * time.Second        // bounds of the pause for a yield hint that is not withdrawn
	longestWay  = 4 * time.Second
	wayRequests = 24               // on a slow store it may take the time of so many requests,
	slowestWay  = 30 * time.Second // up to this
)

// givingWay decides when a coordinator looks for a yield hint, and how long it then creates no record.
// A pause is only a delay, so no invariant depends on it.
//
// A coordinator is busy if it writes more than 2.5 records a second, has spent its budget, or
// spends over an eighth of its time writing records. It then looks once a second. If the writer is
// killed, the pause ends after 2 s. For a writer that is far from the store it lasts up to 4 s, and
// up to 30 s if the store is slow for the coordinator too.
type givingWay struct {
	since   time.Duration // start of the count of records
	crowded time.Duration // time in which those records have left no room
	took    time.Duration // to create the last record
	due     bool          // a look is to begin
	looking bool          // one has begun and not ended
	served  uuid.UUID     // the last yield hint that has had a pause
	until   time.Duration // end of the pause; 0 if there is none
}

// created counts a record. Only records bring a look, so an idle app makes no request.
// An app that has spent its budget is busy at any pace: no longer gap will come for a distant writer.
func (w *givingWay) created(now, took time.Duration, budgetSpent bool) {
	w.took = took
	if now < w.since {
		return
	}
	w.crowded += max(busyGap, tryRequests*took)
	if passed := now - w.since; passed >= lookEvery {
		w.due = passed < w.crowded || budgetSpent
		w.since, w.crowded = now, 0
	}
}

// heard takes the result of a look in a term.
func (w *givingWay) heard(k yieldhint.Hint, term uint64, now time.Duration) {
	w.looking = false
	asks := k.ID != uuid.Nil && k.Term == term
	switch {
	case w.until != 0 && !asks:
		w.resume(now)
	case w.until != 0:
		w.served = k.ID // it shares the pause, and does not prolong it
	case asks && k.ID != w.served && now >= w.since:
		// The writer's try in progress may have begun too early, so it needs time for two.
		w.served = k.ID
		w.until = now + 2*min(max(k.Try, shortestWay/2), w.longest()/2)
	}
}

// longest bounds a pause by what the coordinator itself has seen of the store.
func (w *givingWay) longest() time.Duration {
	return min(max(longestWay, wayRequests*w.took), slowestWay)
}

// expire ends a pause whose time is over. The app then works for longer than it has paused, so a
// writer that asks for ever and never writes cannot stop it.
func (w *givingWay) expire(now time.Duration) {
	if w.until != 0 && now >= w.until {
		w.resume(now + w.longest())
	}
}

// resume ends the pause, and counts records anew from a time on.
func (w *givingWay) resume(since time.Duration) {
	*w = givingWay{since: since, looking: w.looking, served: w.served, took: w.took}
}

// givesWay reports whether the next record is left to another writer. An open attempt is sealed
// first, so that its callers have their answers. Nor does the answer to a roll call wait, or the pause
// could cost the term.
func (c *CoordinatorRules) givesWay() bool {
	return c.way.until != 0 && c.attempts.open == nil && !c.closing && !c.owesAnswer()
}

// BeginLook reports whether the shell is to read the yield hint after a delay, and then call Looked.
// The shell asks whenever it has carried out effects.
func (c *CoordinatorRules) BeginLook() (delay time.Duration, begins bool) {
	w := &c.way
	pauses := c.now < w.until
	if !c.inTerm || w.looking || !w.due && !pauses {
		return 0, false
	}
	w.due, w.looking = false, true
	if pauses {
		return lookInPause, true
	}
	return 0, true
}

// Looked takes the yield hint in the store; zero if there is none, or if it could not be read.
func (c *CoordinatorRules) Looked(k yieldhint.Hint) []Effect {
	c.way.expire(c.now)
	c.way.heard(k, c.rec.Term, c.now)
	return c.step()
}
