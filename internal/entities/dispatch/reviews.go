package dispatch

import (
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// A deploy may change the condition of a postponed command, and no turn would tell its entity. So a term
// searches the sealed states for the reviews of other releases, and orders new ones. It keeps nothing.
//
// An owner that still runs the old release ignores the order, and a crash may lose it. In both cases the
// vnode later gets another owner, so the search is repeated after each change of the assignment.

// reviewPause precedes a search. It joins the changes of a rollout, and lets an epoch seal the journal.
const reviewPause = 5 * time.Second

// findWaiters names the problem of a term whose search fails.
const findWaiters = "review the postponed commands after a deploy"

// reviews is that part of a term, whose lock guards it.
type reviews struct {
	assignment uint64 // one more than the last version that it has seen
	owed       bool   // a search has yet to begin
	running    bool   // the goroutine of the searches
}

// planReviews takes a record, and needs the lock.
func (t *term) planReviews(rec *backend.Record) {
	r := &t.reviews
	if r.assignment == rec.Assignment.Version+1 {
		return
	}
	r.assignment = rec.Assignment.Version + 1

	// A crash may have left the notice that marks the store to this term, so the mark is read later.
	r.owed = true
	if !r.running {
		r.running = true
		t.goroutines.Go(t.orderReviews)
	}
}

// orderReviews searches until none is owed.
func (t *term) orderReviews() {
	defer t.Report(api.ProblemCall, findWaiters, nil)
	var failed error
	for again := true; again; {
		select {
		case <-time.After(reviewPause):
		case <-t.ctx.Done():
			return
		}
		t.mu.Lock()
		t.reviews.owed = false
		t.mu.Unlock()

		err := t.searchReviews(t.Newest())
		if failed != nil { // at first, the segments may just have been collected
			t.Report(api.ProblemCall, findWaiters, err)
		}
		failed = err

		t.mu.Lock()
		again = t.reviews.owed || failed != nil
		t.reviews.running = again
		t.mu.Unlock()
	}
}

func (t *term) searchReviews(rec *backend.Record) error {
	if !steer.Of(rec).Holds {
		return nil
	}
	own := t.ReleaseOf(t.Version)
	scanner := pending.Scanner{Objects: t.Objects, Reviews: true}
	return scanner.Scan(t.ctx, rec, func(x *pending.Item) error {
		if x.Kind() != pending.ReviewItem || waiters.ParseReview(x.Body).Release == own {
			return nil
		}
		return t.outbox.retry(t.ctx, x.Key, pending.ReviewName)
	})
}
