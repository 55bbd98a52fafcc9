// Package faq_test has tested recipes for entities, sagas, streams and their operation.
package faq_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/view"
)

const day = 24 * time.Hour

var errDown = errors.New("the service is down")

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

// Trip is a saga that books a room, and waits a day for an approval.
type Trip struct {
	Saga saga.State
	Room string
}

type tripKinds struct{ Trip *Trip }

func bookRoom(_ context.Context, _ string, trip *Trip) error {
	trip.Room = "12"
	return nil
}

func undoNothing(context.Context, string, string, Trip) error { return nil }

func trips() sheaf.App[string, entity.Event, entity.State[tripKinds]] {
	return entity.NewApp[tripKinds]("trips", saga.New(7*day,
		saga.Call("hotel", bookRoom, undoNothing, entity.CallLimits{}),
		saga.Wait[Trip]("approval", day),
	))
}

// A signal is an ordinary command. Start the saga, skip less than the limit of its wait, send the
// signal, and only then ask for the result.
func TestSignalCompletesAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, trips(), 1)
		c.Send(entity.Telling("ann", saga.Start[Trip]{}))
		c.Skip(time.Hour)
		waiting := c.States()["Trip/ann"].Of.Trip
		equal(t, "room", waiting.Room, "12")
		equal(t, "status", waiting.Saga.Status, saga.Running)

		c.Send(entity.Telling("ann", saga.Signal[Trip]{Step: "approval"}))
		_, err := saga.Result[Trip](t.Context(), c.Member(0), "ann")
		wantError(t, err, nil)
	})
}

// To test a time-out, skip past the limit of the wait. If the test also skips past the time for
// which an ended saga is kept, the result is entity.ErrNotFound.
func TestWaitTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, trips(), 1)
		c.Send(entity.Telling("ann", saga.Start[Trip]{}))
		c.Skip(2 * day)
		_, err := saga.Result[Trip](t.Context(), c.Member(0), "ann")
		wantError(t, err, saga.ErrTimeout)

		c.Skip(7 * day)
		_, err = saga.Result[Trip](t.Context(), c.Member(0), "ann")
		wantError(t, err, entity.ErrNotFound)
	})
}

// cancelAll cancels the running trips, a page at a time.
func cancelAll(
	ctx context.Context, in *entity.Instance[tripKinds], running *entity.Index[Trip],
) error {
	for cursor := ""; ; {
		page, err := running.Page("", cursor, 10)
		if err != nil {
			return err
		}
		errs := make([]error, len(page.Rows))
		var wg sync.WaitGroup
		for i, row := range page.Rows {
			wg.Go(func() { errs[i] = cancelTrip(ctx, in, row.ID) })
		}
		wg.Wait()
		if err = errors.Join(errs...); err != nil || page.Next == "" {
			return err
		}
		cursor = page.Next
	}
}

func cancelTrip(ctx context.Context, in *entity.Instance[tripKinds], id string) error {
	err := entity.Tell(ctx, in, id, saga.Cancel[Trip]{Reason: "strike"})
	if errors.Is(err, saga.ErrTooLate) || errors.Is(err, entity.ErrNotFound) {
		return nil
	}
	return err
}

// There is no bulk cancel. Sync a view, list the running sagas with an index, and send each a
// saga.Cancel. With several goroutines, the commands share their commits. Expect saga.ErrTooLate,
// and entity.ErrNotFound from sagas that were removed meanwhile. The loop can safely run again.
func TestCancelManySagas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 25
		c := sheaftest.NewCluster(t, trips(), 2)
		ctx, in := t.Context(), c.Member(0)
		for i := range n {
			c.Send(entity.Telling(strconv.Itoa(i), saga.Start[Trip]{}))
		}
		c.Send(entity.Telling("0", saga.Signal[Trip]{Step: "approval"}))
		c.Skip(time.Minute)

		all, err := view.Of(ctx, in, nil)
		wantError(t, err, nil)
		running := entity.NewIndex(all, func(_ string, trip *Trip) (string, int, bool) {
			return "", 0, trip.Saga.Status == saga.Running
		})
		wantError(t, all.Sync(ctx), nil)
		wantError(t, cancelAll(ctx, in, running), nil)
		for i := 1; i < n; i++ {
			_, err = saga.Result[Trip](ctx, in, strconv.Itoa(i))
			wantError(t, err, saga.ErrCancelled)
		}

		// A loop with an outdated list meets completed, cancelled and removed sagas.
		wantError(t, entity.Tell(ctx, in, "0", saga.Cancel[Trip]{}), saga.ErrTooLate)
		wantError(t, entity.Tell(ctx, in, "1", saga.Cancel[Trip]{}), nil)
		wantError(t, entity.Tell(ctx, in, "gone", saga.Cancel[Trip]{}), entity.ErrNotFound)
	})
}

// Tour is a saga with a trip as its child.
type Tour struct {
	Saga saga.State
	Room string
}

type tourKinds struct {
	Tour *Tour
	Trip *Trip
}

func tours(child entity.Part) sheaf.App[string, entity.Event, entity.State[tourKinds]] {
	return entity.NewApp[tourKinds]("tours", child, saga.New(day, saga.Child("trip",
		func(tour Tour) (string, Trip) { return tour.Saga.ID, Trip{} },
		func(tour *Tour, trip Trip) { tour.Room = trip.Room },
	)))
}

// A parent names only the type of its child. So make the child's saga.New an argument of the
// function that builds the app, and pass a saga with one fake step in the test. The fake sets the
// results, or returns entity.Final to fail the parent's step. Give it a compensation, unless the
// real child has a point of no return.
func TestFakeChildSaga(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := func(_ context.Context, _ string, trip *Trip) error {
			if trip.Saga.ID == "bob" {
				return entity.Final(errDown)
			}
			trip.Room = "fake"
			return nil
		}
		child := saga.New(day, saga.Call("fake", fake, undoNothing, entity.CallLimits{}))
		c := sheaftest.NewCluster(t, tours(child), 1)
		c.Send(entity.Telling("ann", saga.Start[Tour]{}))
		c.Send(entity.Telling("bob", saga.Start[Tour]{}))
		c.Skip(time.Minute)

		tour, err := saga.Result[Tour](t.Context(), c.Member(0), "ann")
		wantError(t, err, nil)
		equal(t, "room", tour.Room, "fake")
		_, err = saga.Result[Tour](t.Context(), c.Member(0), "bob")
		wantError(t, err, saga.ErrUndone)
	})
}

// Job counts the outcomes of its parts.
type Job struct{ Parts, Left, Failed, Sum int }

// Part holds one pending call of a job.
type Part struct{ Job string }

type jobKinds struct {
	Job  *Job
	Part *Part
}

type split struct{ Parts int }

func (c split) Apply(t *entity.Turn, j *Job) error {
	if j.Parts != 0 || c.Parts < 1 {
		return errors.New("a job starts once, with at least one part")
	}
	j.Parts, j.Left = c.Parts, c.Parts
	for n := range c.Parts {
		entity.Send(t, t.ID()+"/"+strconv.Itoa(n), begin{Job: t.ID(), N: n})
	}
	return nil
}

type begin struct {
	Job string
	N   int
}

func (c begin) Apply(t *entity.Turn, p *Part) error {
	p.Job = c.Job
	entity.Call(t, work{N: c.N})
	return nil
}

type work struct{ N int }

func (work) Done(t *entity.Turn, p *Part, result int, err error) {
	entity.Send(t, p.Job, report{Result: result, Failed: err != nil})
	t.Delete()
}

type report struct {
	Result int
	Failed bool
}

func (c report) Apply(t *entity.Turn, j *Job) error {
	j.Sum += c.Result
	if c.Failed {
		j.Failed++
	}
	if j.Left--; j.Left == 0 {
		entity.Emit(t, entity.Use[*sheaf.Output[Job]](t), *j)
	}
	return nil
}

// runJob runs a job whose parts call do, and returns the job as it has ended.
func runJob(t *testing.T, parts int, do func(context.Context, string, work) (int, error)) Job {
	t.Helper()
	ended := sheaf.NewOutput[Job]("ended")
	app := entity.NewApp[jobKinds]("jobs",
		entity.Applies[split](), entity.Applies[begin](), entity.Applies[report](),
		entity.Calls(do, entity.CallLimits{}), entity.Provide(ended),
	)
	sink := &sheaftest.Sink[Job]{}
	app.Outputs = append(app.Outputs, ended.To(sink))
	c := sheaftest.NewCluster(t, app, 1)
	c.Send(entity.Telling("17", split{Parts: parts}))
	c.Skip(time.Minute)
	states := c.States()
	messages := sink.All()
	if len(states) != 1 || len(messages) != 1 {
		t.Fatalf("got %d entities and %d messages, want 1 and 1", len(states), len(messages))
	}
	equal(t, "emitted job", messages[0].Value, *states["Job/17"].Of.Job)
	return messages[0].Value
}

// Up to 1,000 parts can be steps of one command. For more, use one entity for the job and one for
// each part, because each write of an entity includes its pending calls. Each part makes its call,
// reports the outcome, and deletes itself. Each report arrives exactly once, so the job has ended
// when none is left.
//
// A condition for entity.Await must also check that the job has begun, since none is left before
// that either. Set CallLimits.GiveUpAfter if the job must end.
func TestFanOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 10_000
		job := runJob(t, n, func(_ context.Context, _ string, w work) (int, error) {
			if w.N == 0 {
				return 0, entity.Final(errDown)
			}
			return w.N, nil
		})
		equal(t, "job", job, Job{Parts: n, Failed: 1, Sum: n * (n - 1) / 2})
	})
}

// The fake fails by the number of its attempt, and the backoffs pass in virtual time.
func TestCallIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		job := runJob(t, 1, func(ctx context.Context, _ string, _ work) (int, error) {
			if entity.Try(ctx) < 3 {
				return 0, errDown
			}
			return entity.Try(ctx), nil
		})
		equal(t, "job", job, Job{Parts: 1, Sum: 3})
	})
}

// CallLimits can give up after a time, but not after a number of attempts, so the function checks
// entity.Try. A crash can lower that count, so the service may see more attempts. With GiveUpAfter
// the function cannot tell which attempt is the last, so handle the final failure in Done.
func TestGiveUpAfterFiveAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int64
		job := runJob(t, 1, func(ctx context.Context, _ string, _ work) (int, error) {
			attempts.Add(1)
			if entity.Try(ctx) >= 5 {
				return 0, entity.Final(errDown)
			}
			return 0, errDown
		})
		equal(t, "job", job, Job{Parts: 1, Failed: 1})
		equal(t, "attempts", attempts.Load(), 5)
	})
}
