package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/saga"
)

func Example() {
	main()
	// Output:
	// ann: visa paid for a seat to Oslo and a room in Oslo
	//   the companies hold [airline hotel bank]
	// bob: the saga was undone: step payment: the card is declined
	//   the companies hold []
	// cid: the saga was undone: the saga was cancelled: too far
	//   the companies hold []
}

type (
	app      = sheaf.App[string, entity.Event, entity.State[kinds]]
	instance = entity.Instance[kinds]
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newStore returns a store in memory, for a test in virtual time.
func newStore(t *testing.T) backend.Objects {
	store, err := backend.InProcess().Open(t.Context())
	check(t, err)
	t.Cleanup(func() {
		check(t, store.Close())
		<-time.After(time.Second) // the last goroutines of the instances end
	})
	return store.Objects()
}

func openIn(t *testing.T, store backend.Objects, a app) *instance {
	t.Helper()
	ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return store })
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Config{VnodeCapacity: 2}}, a)
	check(t, err)
	t.Cleanup(func() { crash(in) })
	return in
}

func crash(in *instance) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended) // it says that not everything is sealed
	<-in.Done()
}

var (
	start   = saga.Start[Trip]{Input: Trip{City: "Oslo", Card: "visa"}}
	approve = saga.Signal[Trip]{Step: "approval"}
	whole   = []string{"airline", "hotel", "bank"}
)

// secondRelease is newApp with one more line.
func secondRelease(s services) app {
	limits := entity.CallLimits{Timeout: 2 * time.Second, GiveUpAfter: 20 * time.Second}
	return entity.NewApp[kinds]("trips", saga.New(30*day,
		saga.Call("flight", s.bookFlight, s.cancelFlight, limits),
		saga.Call("car", s.rentCar, s.cancelCar, limits),
		saga.Call("hotel", s.bookRoom, s.cancelRoom, limits),
		saga.Wait[Trip]("approval", day),
		saga.Call("payment", s.charge, s.refund, limits),
	))
}

func (s services) rentCar(ctx context.Context, callID string, t *Trip) error {
	_, err := s(ctx, request{Company: "cars", Trip: t.Saga.ID, What: "a car in " + t.City, ID: callID})
	return err
}

func (s services) cancelCar(ctx context.Context, callID, undoneID string, t Trip) error {
	_, err := s(ctx, request{Company: "cars", Trip: t.Saga.ID, ID: callID, Cancels: undoneID})
	return err
}

func TestSecondReleaseAddsAStepWhileBookingsAreUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// One booking is before the place of the new step, and two are after it.
		ctx := t.Context()
		store := newStore(t)
		companies := newCompanies()
		in := openIn(t, store, newApp(func(ctx context.Context, r request) (string, error) {
			if r.Trip == "early" {
				return "", errDown
			}
			return companies.serve(ctx, r)
		}))
		for _, id := range []string{"early", "late", "cancelled"} {
			check(t, entity.Tell(ctx, in, id, start))
		}
		<-time.After(time.Second)
		check(t, in.Close(ctx))

		in = openIn(t, store, secondRelease(companies.serve))
		check(t, entity.Tell(ctx, in, "new", start))
		check(t, entity.Tell(ctx, in, "cancelled", saga.Cancel[Trip]{}))
		wants := map[string][]string{
			"early": whole, "late": whole, "cancelled": nil, "new": {"airline", "cars", "hotel", "bank"},
		}
		for id, want := range wants {
			if want != nil {
				check(t, entity.Tell(ctx, in, id, approve))
			}
			_, err := saga.Result[Trip](ctx, in, id)
			if got := companies.held(id); !slices.Equal(got, want) || (err == nil) != (want != nil) {
				t.Errorf("%s: got %v and %v, want %v", id, got, err, want)
			}
		}
	})
}

var errDown = errors.New("the company is down")

// The id of a trip in the next test names a company, or the approval, and what goes wrong there.
const (
	refuses   = "refuses"
	fails     = "fails"
	hangs     = "hangs"
	losesAll  = "loses all responses"
	losesOne  = "loses responses for a while"
	cancelled = "is cancelled"
	stubborn  = "cannot undo for a while" // and the bank's responses are lost
)

// faulty returns companies that have the fault of each trip. Each request takes some time.
func faulty(c *companies) services {
	began := time.Now()
	return func(ctx context.Context, r request) (string, error) {
		<-time.After(100 * time.Millisecond)
		where, fault, _ := strings.Cut(r.Trip, " ")
		books, early := r.Cancels == "", time.Since(began) < 4*time.Second
		switch {
		case fault == stubborn && !books && where == r.Company && time.Since(began) < 30*time.Second:
			return "", entity.Final(errDown)
		case fault == stubborn && books && r.Company == "bank":
			fault = losesAll
		case where != r.Company || !books:
			fault = ""
		}
		if fault == refuses {
			return "", entity.Final(errDown)
		}
		if fault == fails {
			return "", errDown
		}
		booked, err := c.serve(ctx, r)
		switch {
		case fault == hangs:
			<-ctx.Done()
			return "", ctx.Err()
		case fault == losesAll, fault == losesOne && early:
			return "", errDown
		case fault == cancelled:
			<-time.After(time.Second)
		}
		return booked, err
	}
}

func troubledTrips() []string {
	ids := []string{"nothing fails", "approval " + hangs, "approval " + cancelled}
	for _, company := range whole {
		for _, fault := range []string{refuses, fails, hangs, losesAll, losesOne, cancelled, stubborn} {
			ids = append(ids, company+" "+fault)
		}
	}
	return ids
}

// travel is the client of one trip. After a crash it repeats all that it does.
func travel(ctx context.Context, in *instance, id string) error {
	where, fault, _ := strings.Cut(id, " ")
	err := entity.Tell(ctx, in, id, start)
	if err == nil && where != "approval" {
		err = entity.Tell(ctx, in, id, approve)
	}
	if err == nil && fault == cancelled {
		step := slices.Index([]string{"airline", "hotel", "approval", "bank"}, where)
		_, err = entity.Await(ctx, in, id, func(t *Trip) bool { return t.Saga.Steps[step].Status != saga.Pending })
	}
	if err == nil && fault == cancelled {
		err = entity.Tell(ctx, in, id, saga.Cancel[Trip]{})
	}
	if errors.Is(err, saga.ErrTooLate) && fault != cancelled {
		return nil // the approval came after the failure
	}
	if err == nil && id != "approval "+hangs {
		_, err = saga.Result[Trip](ctx, in, id)
	}
	if errors.Is(err, saga.ErrUndone) {
		return nil
	}
	return err
}

// travelAll runs the clients of all trips until they have ended, or the channel is closed.
func travelAll(ctx context.Context, in *instance, crashed <-chan struct{}) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	go func() {
		select {
		case <-crashed:
			cancel()
		case <-ctx.Done():
		}
	}()
	errs := make(chan error)
	for _, id := range troubledTrips() {
		go func() { errs <- travel(ctx, in, id) }()
	}
	for range troubledTrips() {
		err = errors.Join(err, <-errs)
	}
	return err
}

var crashStep = flag.Int("crash.step", 7, "distance between the points at which the program crashes; 1 for all")

// The program crashes at its first write to the store, then at its second, and so on; each time before
// that write takes effect, and after.
func TestAllOfABookingStandsOrNoneWhateverFailsAndWheneverItCrashes(t *testing.T) {
	point := 0
	for reached := true; reached && !t.Failed(); point += *crashStep {
		crash := backendtest.Rule{Op: backendtest.Create, Skip: point / 2, After: point%2 == 1, Crash: true}
		synctest.Test(t, func(t *testing.T) { reached = runWithCrash(t, crash) })
	}
	t.Logf("%d trips, %d crashes", len(troubledTrips()), point / *crashStep - 1)
	if point < 40 {
		t.Errorf("the crashes have ended at point %d, want at least 40", point)
	}
}

// runWithCrash reports whether the run has reached its crash.
func runWithCrash(t *testing.T, at backendtest.Rule) (reached bool) {
	ctx := t.Context()
	store := newStore(t)
	companies := newCompanies()
	trips := newApp(faulty(companies))
	faults := backendtest.NewFaults(store, 1)
	in := openIn(t, faults, trips)
	crashed := faults.Add(at).Arrived()
	reached = travelAll(ctx, in, crashed) != nil
	crash(in)

	// The clients try again. Then a day passes, so that the approval is overdue.
	in = openIn(t, store, trips)
	check(t, travelAll(ctx, in, nil))
	check(t, in.Close(ctx))
	<-time.After(day)
	in = openIn(t, store, trips)

	for _, id := range troubledTrips() {
		var want []string
		if id == "nothing fails" || strings.HasSuffix(id, losesOne) {
			want = whole
		}
		trip, err := saga.Result[Trip](ctx, in, id)
		if got := companies.held(id); !slices.Equal(got, want) || errors.Is(err, saga.ErrUndone) != (want == nil) {
			t.Errorf("%s, %s: the companies hold %v, want %v; %v, %+v", describe(at), id, got, want, err, trip.Saga.Steps)
		}
	}
	return reached
}

func describe(crash backendtest.Rule) string {
	return fmt.Sprintf("with a crash at write %d (after it: %v)", crash.Skip+1, crash.After)
}
