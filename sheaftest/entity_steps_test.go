//go:build slow

package sheaftest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestMethodWithStepsRunsToItsEnd(t *testing.T) {
	app, sink := bank(fakeMail), &sheaftest.Sink[int]{}
	app.Outputs = []sheaf.Outlet{receipts.To(sink)}
	ann := sheaftest.NewEntity[Account](t, app, "ann")
	var slept time.Duration
	did, err := ann.Run(func(t *entity.Turn, a *Account) error {
		a.Cents++
		entity.Emit(t, receipts, 1)
		began := t.Now()
		entity.Remember(t, uuid.New())
		entity.TellStep(t, "bob", credit{3}).Stays()
		err := errors.Join(t.Sleep(time.Hour), t.Sleep(time.Minute))
		slept = t.Now().Sub(began)
		entity.Send(t, "cid", credit{4})
		return err
	})
	succeeds(t, err)
	equal(t, "the steps", did.Steps, []sheaftest.Sent{
		{To: "Account/bob", Command: credit{3}}, {After: time.Hour}, {After: time.Minute},
	})
	equal(t, "the sent commands", did.Sent, []sheaftest.Sent{{To: "Account/cid", Command: credit{4}}})
	equal(t, "the time", slept, 61*time.Minute)
	equal(t, "the cents", ann.State.Cents, 1)
	equal(t, "the messages", len(sink.All()), 1)
}

func TestKeepCommitsTheTurnAndRunsItsUndoings(t *testing.T) {
	ann := sheaftest.NewEntity[Account](t, bank(fakeMail), "ann")
	did, err := ann.Run(func(t *entity.Turn, a *Account) error {
		takeBack := func() { entity.TellStep(t, "bob", credit{-3}) }
		_, _ = entity.TellStep(t, "bob", credit{3}).Undo(takeBack).Wait()
		a.Cents++
		entity.Send(t, "cid", credit{4})
		return entity.Keep(errFunds)
	})
	equal(t, "the refusal", errors.Is(err, errFunds), true)
	equal(t, "the steps", did.Steps, []sheaftest.Sent{
		{To: "Account/bob", Command: credit{3}}, {To: "Account/bob", Command: credit{-3}},
	})
	equal(t, "the sent commands", did.Sent, []sheaftest.Sent{{To: "Account/cid", Command: credit{4}}})
	equal(t, "the cents", ann.State.Cents, 1)
}

func TestMethodWhoseRunsDifferFailsTheTest(t *testing.T) {
	for name, method := range map[string]func(*entity.Turn, *Account) error{
		"a random field": func(t *entity.Turn, _ *Account) error {
			_, err := entity.TellStep(t, "bob", credit{rand.Int()}).Stays().Wait()
			return err
		},
		"a wait in a loop over a map": func(t *entity.Turn, _ *Account) error {
			for id := range map[int]bool{1: true, 2: true, 3: true, 4: true} {
				_, _ = entity.TellStep(t, fmt.Sprint(id), credit{1}).Stays().Wait()
			}
			return nil
		},
		"a step by chance": func(t *entity.Turn, _ *Account) error {
			if rand.IntN(2) == 0 {
				entity.TellStep(t, "bob", credit{1}).Stays()
			}
			return t.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			says(t, sheaftest.NewEntity[Account](t, bank(fakeMail), "ann").CheckRun(method), "the runs of the method differ")
		})
	}
}

type stamp struct{ byMachine bool }

func (c stamp) Apply(t *entity.Turn, _ *Account) error {
	now := t.Now()
	if c.byMachine {
		now = time.Now()
	}
	_, err := entity.TellStep(t, "bob", credit{int(now.Unix())}).Stays().Wait()
	return err
}

func TestStepWithTheMachinesTimeFailsTheTestAtItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := sheaftest.NewEntity[Account](t, bank(fakeMail), "ann")
		says(t, ann.CheckClock(stamp{byMachine: true}.Apply), "use Turn.Now")

		began := time.Now()
		t.Cleanup(func() {
			if took := time.Since(began); took != time.Second {
				t.Errorf("the check of a right method has taken %v, want 1s", took)
			}
		})
		if _, err := ann.Run(stamp{}.Apply); err != nil || time.Since(began) != 0 {
			t.Errorf("got %v after %v, want no error, and a clock that has not moved", err, time.Since(began))
		}
	})
}
