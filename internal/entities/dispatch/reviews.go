package dispatch

import (
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// A deploy may change the condition of a postponed command, and no turn would tell its entity. So a term
// searches the sealed states for the reviews of other releases, and orders new ones. It keeps nothing.
//
// Only a store that has had such a command is searched, and [reviewSearch] says when.

// reviewPause precedes a search. It joins the changes of a rollout, and lets an epoch seal the journal.
const reviewPause = 5 * time.Second

// findWaiters names the problem of a term whose search fails.
const findWaiters = "review the postponed commands after a deploy"

// reviews is that part of a term, whose lock guards it.
type reviews struct {
	search  reviewSearch
	running bool // the goroutine of the searches
}

// planReviews takes a record, and needs the lock.
func (t *term) planReviews(rec *ledger.Record) {
	if !rec.Steering.Waiters {
		return
	}
	r := &t.reviews
	r.search.follow(rec.Assignment)
	if r.search.isOwed() && !r.running {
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
		t.reviews.search.begin()
		t.mu.Unlock()

		ordered, err := t.searchReviews(t.Newest())
		if failed != nil { // at first, the segments may just have been collected
			t.Report(api.ProblemCall, findWaiters, err)
		}
		failed = err

		t.mu.Lock()
		t.reviews.search.end(ordered)
		again = t.reviews.search.isOwed() || failed != nil
		t.reviews.running = again
		t.mu.Unlock()
	}
}

// searchReviews reports whether it has ordered any.
func (t *term) searchReviews(rec *ledger.Record) (ordered bool, err error) {
	own := t.ReleaseOf(t.Version)
	scanner := scan.Scanner{Objects: t.Objects, Reviews: true}
	err = scanner.Scan(t.ctx, rec, func(x *pending.Item) error {
		if x.From != pending.Review || waiters.ParseReview(x.Body).Release == own {
			return nil
		}
		ordered = true
		return t.outbox.retry(t.ctx, x.Key, pending.ReviewName)
	})
	return ordered, err
}
