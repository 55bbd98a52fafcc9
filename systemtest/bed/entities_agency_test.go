//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// agency is the service that a [Journey] calls. It fails, hangs and loses responses, and never goes
// back. A journey follows from an event of a source, so each of its steps has one id, whatever happens.
type agency struct {
	w *world

	mu        sync.Mutex // guards the fields below
	ids       map[agencyItem]string
	cancelled map[string]bool // by the id of the booking
	tries     map[string]int
}

type agencyItem struct {
	journey uint64
	step    string
}

func newAgency(w *world) *agency {
	return &agency{w: w, ids: map[agencyItem]string{}, cancelled: map[string]bool{}, tries: map[string]int{}}
}

// serve does some work under the lock. The first two tries of a call may go wrong.
func (a *agency) serve(ctx context.Context, id string, work func() error) (err error) {
	a.w.pause(ctx, 100*time.Millisecond)
	a.mu.Lock()
	a.tries[id]++
	luck := oneOf(a.w.chance, noTrouble, noTrouble, noTrouble, failsFirst, failsAfter, hangsAfter)
	if a.tries[id] > 2 {
		luck = noTrouble
	}
	if luck != failsFirst {
		err = work()
	}
	a.mu.Unlock()
	if luck == hangsAfter {
		<-ctx.Done()
	}
	if luck != noTrouble {
		return errSink
	}
	return err
}

// book needs the lock.
func (a *agency) book(item agencyItem, id string) {
	if first, known := a.ids[item]; known && first != id {
		a.w.trace.failf("%+v has the ids %s and %s", item, first, id)
	}
	a.ids[item] = id
}

// seater returns the function of a release with a revision.
func (a *agency) seater(release Revised) func(context.Context, string, *Journey) error {
	return func(ctx context.Context, id string, j *Journey) error {
		if j.Revised != release {
			a.w.trace.failf("a release of revision %d books a seat for %+v", release.Revision, j)
		}
		j.Seat = id
		j.Ticket.Fields["seat"] = j.ticket(id).GetFields()["seat"]
		return a.serve(ctx, id, func() error {
			a.book(agencyItem{j.N, "seat"}, id)
			return nil
		})
	}
}

func (a *agency) pay(ctx context.Context, id string, j *Journey) error {
	return a.serve(ctx, id, func() error {
		if seat, known := a.ids[agencyItem{j.N, "seat"}]; j.Seat == "" || known && j.Seat != seat {
			a.w.trace.failf("journey %d pays for the seat %q of another", j.N, j.Seat)
		}
		if j.End == badCard || a.cancelled[id] {
			return entity.Final(errRefused)
		}
		a.book(agencyItem{j.N, "pay"}, id)
		if j.End == noReply {
			return errSink
		}
		return nil
	})
}

func (a *agency) cancel(ctx context.Context, id, undone string, _ Journey) error {
	return entity.Final(a.serve(ctx, id, func() error {
		a.cancelled[undone] = true
		return nil
	}))
}

// check returns an error unless the agency holds both bookings of a journey that is done, and none of another.
func (a *agency) check(j *Journey) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, step := range []string{"seat", "pay"} {
		id, booked := a.ids[agencyItem{j.N, step}]
		if stands := booked && !a.cancelled[id]; stands != (j.Saga.Status == saga.Done) {
			return fmt.Errorf("the booking of its step %s stands: %v", step, stands)
		}
	}
	return nil
}
