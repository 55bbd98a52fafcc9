//go:build slow

package entity_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestCommandThatPanicsWaitsUntilTheProgramIsMended(t *testing.T) {
	slowtest.Costly(t)
	inBubble(t, func(t *testing.T, b *branch) {
		dead := new(letters)
		b.open(scriptApp(dead))
		b.step("b", Step{Name: "opened"})
		b.step("a", Step{Sends: []Later{
			{To: "b", Step: Step{Name: "credit", Cents: 200, Bug: bugOf(t)}},
			{To: "b", Step: Step{Name: "second"}},
			{To: "b", After: time.Second, Step: Step{Name: "third"}},
			{To: "a", After: time.Second, Step: Step{Name: "own", Bug: bugOf(t)}},
			{To: "a", After: 2 * time.Second, Step: Step{Name: "next own"}},
		}})
		pass(time.Second)
		b.step("other", Step{Sends: []Later{{To: "b", Step: Step{Name: "of another sender"}}}})
		pass(time.Hour)
		b.wantResults("a", "")
		b.wantResults("b", "opened, of another sender")
		wantIn(t, "the problems", b.problems(), `"Account.Step" from "Account/a" waits`, "a bug", "one of about 2")
		if restarts := b.in.Status().Counts.Panics; restarts > 2*3*4 {
			t.Errorf("in an hour, two commands have restarted their vnodes %d times", restarts)
		}

		wantWaiting(t, "the close", b.in.Close(t.Context()))
		mend(t)
		b.open(scriptApp(dead))
		pass(35 * time.Second)
		b.wantResults("a", "own, next own")
		b.wantResults("b", "opened, of another sender, credit, second, third")
		want(t, "the money, the problems and the letters", fmt.Sprint(b.account("b").Cents, b.problems(), dead), "200")
	})
}

func TestCommandThatTimesOutWaitsAndDelaysOthersSeldom(t *testing.T) {
	slowtest.Costly(t)
	inBubble(t, func(t *testing.T, b *branch) {
		const senders = 20
		b.open(scriptApp(nil))
		hang, began := hangOf(t), time.Now()
		for i := range senders {
			stuck := Step{Sends: []Later{{To: "b", Step: Step{Cents: 1, Bug: hang}}}}
			_, err := b.sender.Send(t.Context(), entity.Telling(fmt.Sprint(i), stuck))
			must(t, err)
		}
		var stalled time.Duration
		for time.Since(began) < 30*time.Minute {
			asked := time.Now()
			must(t, b.try(entity.Asking("other", Balance{})))
			stalled += time.Since(asked)
			pass(5 * time.Second)
		}
		if stalled > 3*time.Minute {
			t.Errorf("in half an hour, the commands for one entity have delayed another by %v", stalled)
		}
		wantIn(t, "the problems", b.problems(), "waits in entity")

		wantWaiting(t, "the close", b.in.Close(t.Context()))
		mend(t)
		b.open(scriptApp(nil))
		pass(35 * time.Second)
		want(t, "the money", b.account("b").Cents, senders)
	})
}

func TestKeyThatKeepsTimingOutIsBarred(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		hang := hangOf(t)
		for i := range 5 { // each is sealed before the next
			began := time.Now()
			err := b.try(entity.Telling("a", Step{Bug: hang}))
			want(t, "the error", errors.Is(err, sheaf.ErrTurnTimeout), true)
			want(t, fmt.Sprint("command ", i, " was tried"), time.Since(began) >= 10*time.Second, i < 3)
		}
	})
}

func TestCancellingATimerThatWaitsFreesTheNext(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		b.step("a", Step{Sends: []Later{
			{To: "a", After: 2 * time.Second, Step: Step{Name: "sound"}},
			{To: "a", After: time.Second, Step: Step{Bug: bugOf(t)}},
		}})
		pass(time.Minute)
		b.step("a", Step{Cancel: true})
		pass(2 * time.Minute)
		b.wantResults("a", "cancelled true, sound")
		want(t, "the problems", b.problems(), "")
	})
}

func TestRefusalGoesBackOrIsReported(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		dead := new(letters)
		b.open(scriptApp(dead))
		refused := func(name string) Step { return Step{Name: name, Cents: 100, Refuse: true} }
		b.step("a", Step{Cents: 200, Sends: []Later{
			{To: "b", Step: refused("sent"), Returns: true},
			{To: "b", After: time.Second, Step: refused("delayed"), Returns: true},
		}})
		b.step("stateless", Step{Sends: []Later{{To: "b", Step: refused("sent"), Returns: true}}})
		pass(time.Minute)
		b.wantResults("a", "refused sent true, refused delayed true")
		b.wantResults("stateless", "refused sent true")
		want(t, "the money, the problems and the letters", fmt.Sprint(b.account("a").Cents, b.problems(), dead), "400")

		b.step("a", Step{Sends: []Later{
			{To: "b", Step: refused("sent")},
			{To: "a", After: time.Second, Step: refused("own")},
			{To: "a", After: time.Second, Step: Step{Name: "next"}},
		}})
		pass(time.Minute)
		want(t, "the letters", dead.String(), `Step to "Account/b", Step to "Account/a"`)
		want(t, "the reason", errors.Is(dead.all[1].Err, errFunds), true)
		want(t, "the next timer", b.account("a").Results[len(b.account("a").Results)-1], "next")
		wantIn(t, "the problems", b.problems(), "was rejected", "not enough money")
		pass(10 * time.Minute)
		want(t, "the problems after ten minutes", b.problems(), "")
	})
}

func TestCommandOfAProducerDoesNotOvertakeOneThatWaits(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		for _, e := range []entity.Event{
			asSent(t, entity.Telling("a", remark{"new"})),
			entity.Telling("a", Step{Name: "old"}),
		} {
			_, err := b.sender.Send(t.Context(), e)
			must(t, err)
		}
		wantIn(t, "a command with a caller", fmt.Sprint(b.try(entity.Telling("a", Step{Name: "asked"}))),
			"an earlier command")
		b.wantResults("a", "")
		b.restart(scriptApp(nil, entity.Applies[remark]()), 0)
		pass(time.Minute)
		b.wantResults("a", "new, old")
	})
}
