//go:build slow

package deploys_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	v1 "github.com/sheaf-go/sheaf/systemtest/deploys"
)

func wantOnlyLaterWork(t *testing.T, problems []api.Problem) {
	t.Helper()
	want(t, fmt.Sprint("the number of ", problems), len(problems), 1)
	wantText(t, problems, "until you deploy version 2 of the app")
}

// mailsFrom lists a call that fails until some time has passed.
func mailsFrom[Q entity.Request[S, struct{}], S any](after time.Duration) entity.Part {
	from := time.Now().Add(after)
	return entity.Calls(func(context.Context, string, Q) (_ struct{}, err error) {
		if time.Now().Before(from) {
			err = errors.New("not yet")
		}
		return struct{}{}, err
	}, entity.CallLimits{GiveUpAfter: time.Minute})
}

func TestUnknownWorkWaitsAsOneProblem(t *testing.T) {
	for _, listsCall := range []bool{false, true} {
		t.Run(fmt.Sprint("version 1 lists the call: ", listsCall), func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				first := v1.NewClub()
				if listsCall {
					first = v1.NewClub(mailsFrom[v1.Mail](0))
				}
				crash(start(s, s.alone(), first, editing("ann", "")))
				crash(start(s, s.alone(), newClub(mailsFrom[Mail](time.Hour)), entity.Telling("ann", welcome{})))

				back := start(s, s.alone(), first, editing("ann", ""))
				for _, wait := range []time.Duration{time.Second, 3 * time.Minute} { // at first only the call waits
					pass(wait)
					wantOnlyLaterWork(t, back.Status().Problems)
				}
				crash(back)

				in := start(s, s.alone(), newClub(mailsFrom[Mail](10*time.Second)))
				pass(2 * time.Minute)
				log := slices.Sorted(slices.Values(stateOf[Member](s, in, "ann").Log))
				want(t, "the work", fmt.Sprint(log), "[call field schedule timer]")
				want(t, "the problems", fmt.Sprint(in.Status().Problems), "[]")
			})
		})
	}
}

func signal[S any](id, step string, set S) entity.Event {
	return entity.Telling(id, saga.Signal[S]{Step: step, Set: set})
}

func tour(id, coupon string) entity.Event {
	return entity.Telling(id, saga.Start[Tour]{Input: Tour{Coupon: coupon}})
}

func book(_ context.Context, _ string, t *Tour) error {
	t.Log += "booked by 2 " + t.Coupon
	return nil
}

func (s *site) wantTours(in *entity.Instance[club], all map[string]string) {
	s.t.Helper()
	pass(2 * time.Minute)
	for id, wanted := range all {
		got := stateOf[Tour](s, in, id)
		want(s.t, "the tour "+id, fmt.Sprint(got.Saga.Status, ": ", got.Log), wanted)
	}
	want(s.t, "the problems", fmt.Sprint(in.Status().Problems), "[]")
}

func TestSagaAtAnUnknownStepLosesNoSignalAndNoTimeOut(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		first := v1.NewClub(saga.New(time.Hour, saga.Wait[v1.Tour]("go", time.Hour)))
		second := newClub(saga.New(time.Hour, saga.Wait[Tour]("review", time.Minute, "Log"),
			saga.Wait[Tour]("go", time.Hour), saga.Call("book", book, nil, entity.CallLimits{})))
		crash(start(s, s.alone(), first, editing("ann", "")))
		crash(start(s, s.alone(), second, tour("bare", ""), tour("set", ""), tour("silent", "")))

		back := start(s, s.alone(), first, signal("bare", "review", v1.Tour{}),
			signal("bare", "go", v1.Tour{}), signal("set", "go", v1.Tour{}))
		err := entity.Tell(s.context(), back, "set", saga.Signal[v1.Tour]{Step: "review", Set: v1.Tour{Log: "no"}})
		want(t, "a caller that waits is told", errors.Is(err, entity.ErrUnknownCommand), true)
		hook, err := back.Producer(s.context(), "hook")
		must(t, err)
		_, err = hook.Send(s.context(), signal("set", "review", v1.Tour{Log: "fine, "}))
		must(t, err)
		pass(3 * time.Minute)
		wantOnlyLaterWork(t, back.Status().Problems)
		want(t, "the silent one", stateOf[v1.Tour](s, back, "silent").Saga.Status, saga.Running)
		crash(back)

		s.wantTours(start(s, s.alone(), second), map[string]string{
			"bare": "done: booked by 2 ", "set": "done: fine, booked by 2 ", "silent": "undone: ",
		})
	})
}

// lateCoupon signals a tour after a while, with a field that version 1 lacks.
type lateCoupon struct{}

func (lateCoupon) Apply(t *entity.Turn, _ *Member) error {
	entity.SendAfter(t, 30*time.Second, t.ID(), saga.Signal[Tour]{Step: "go", Set: Tour{Coupon: "late"}})
	return nil
}

func TestCallsAndSignalsOfASagaWaitIfTheyHaveANewField(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		first := v1.NewClub(saga.New(time.Hour,
			saga.Wait[v1.Tour]("go", time.Minute), saga.Call("book", v1.Book, nil, entity.CallLimits{})))
		second := newClub(entity.Applies[lateCoupon](), saga.New(time.Hour,
			saga.Wait[Tour]("go", time.Minute, "Coupon"), saga.Call("book", book, nil, entity.CallLimits{})))
		crash(start(s, s.alone(), first, editing("ann", "")))
		crash(start(s, s.alone(), second, tour("unused", ""), tour("used", "half"),
			tour("late", ""), entity.Telling("late", lateCoupon{})))

		back := start(s, s.alone(), first, signal("unused", "go", v1.Tour{}), signal("used", "go", v1.Tour{}))
		pass(3 * time.Minute)
		wantOnlyLaterWork(t, back.Status().Problems)
		crash(back)

		s.wantTours(start(s, s.alone(), second), map[string]string{
			"unused": "done: booked by 1", "used": "done: booked by 2 half", "late": "done: booked by 2 late",
		})
	})
}

func TestReportOfAChildHasItsUnknownFields(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		first := v1.NewClub(saga.New(time.Hour, saga.Wait[v1.Tour]("go", time.Hour)),
			saga.New(time.Hour, saga.Child("tour", func(v1.Season) (string, v1.Tour) { return "a", v1.Tour{} }, nil)))
		child := saga.Child("tour", func(Season) (string, Tour) { return "a", Tour{Coupon: "half"} },
			func(s *Season, t Tour) { s.Log += t.Coupon })
		second := newClub(saga.New(time.Hour, saga.Wait[Tour]("go", time.Hour)), saga.New(time.Hour, child))
		crash(start(s, s.alone(), first, editing("ann", "")))
		in := start(s, s.alone(), second, entity.Telling("may", saga.Start[Season]{}))
		pass(5 * time.Second)
		crash(in)

		back := start(s, s.alone(), first, signal("a", "go", v1.Tour{}))
		pass(10 * time.Second)
		wantOnlyLaterWork(t, back.Status().Problems)
		crash(back)

		season, err := saga.Result[Season](s.context(), start(s, s.alone(), second), "may")
		must(t, err)
		want(t, "what the parent has copied", season.Log, "half")
	})
}

func TestSnapshotHasTheUnknownFields(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		undone := make(chan string, 2)
		undo := func(_ context.Context, _, _ string, t Tour) error {
			undone <- t.Coupon
			return nil
		}
		ignore := func(context.Context, string, string, v1.Tour) error { return nil }
		first := v1.NewClub(saga.New(time.Hour, saga.Call("book", v1.Book, ignore, entity.CallLimits{}),
			saga.Wait[v1.Tour]("go", time.Hour), saga.Wait[v1.Tour]("log", time.Hour, "Log")))
		second := newClub(saga.New(time.Hour, saga.Call("book", book, undo, entity.CallLimits{}),
			saga.Wait[Tour]("go", time.Hour), saga.Wait[Tour]("log", time.Hour, "Log"),
			saga.Wait[Tour]("coupon", time.Hour, "Coupon")))
		crash(start(s, s.alone(), first, editing("ann", "")))
		in := start(s, s.alone(), second, tour("a", "half"))
		pass(5 * time.Second)
		crash(in)

		crash(start(s, s.alone(), first, signal("a", "log", v1.Tour{Log: "new"})))
		in = start(s, s.alone(), second, signal("a", "coupon", Tour{Coupon: "all"}), entity.Telling("a", saga.Cancel[Tour]{}))
		s.wantTours(in, map[string]string{"a": "undone: new"})
		want(t, "the coupon that the undoing sees", <-undone, "half")
	})
}
