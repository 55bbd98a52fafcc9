//go:build slow

package sheaftest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	// repay waits for the money, and passes it to the bank. Otherwise it reminds the account.
	repay struct {
		Cents int
		Limit time.Duration
	}
	// mature waits for the clock.
	mature struct{ At time.Time }
)

func (c repay) Apply(t *entity.Turn, a *Account) error {
	if err := t.Until(a.Cents >= c.Cents, c.Limit); err != nil {
		entity.CallStep(t, mail{"overdue"}).Stays()
		return err
	}
	a.Cents -= c.Cents
	_, err := entity.TellStep(t, "bank", credit{c.Cents}).Stays().Wait()
	return err
}

func (mature) Failed(*entity.Turn, *Account, error) {}
func (fee) Failed(*entity.Turn, *Account, error)    {}

func (repay) Failed(t *entity.Turn, a *Account, err error) {
	if errors.Is(err, entity.ErrTimeout) {
		a.Cents--
		entity.Send(t, "bank", credit{1})
	}
}

func (c mature) Answer(t *entity.Turn, a *Account) (int, error) {
	err := t.Until(t.Now().After(c.At), 1000*24*time.Hour)
	a.Paid = append(a.Paid, t.Now())
	return len(a.Paid), err
}

func lender() sheaf.App[string, entity.Event, entity.State[kinds]] {
	return entity.NewApp[kinds]("lender", entity.Applies[repay](), entity.Answers[mature](),
		entity.Applies[credit](), entity.Calls(fakeMail, entity.CallLimits{}))
}

func TestPartIsPostponedUntilItsConditionHolds(t *testing.T) {
	ann := sheaftest.NewEntity[Account](t, lender(), "ann")
	first, err := ann.Run(func(t *entity.Turn, a *Account) error {
		a.Cents = 2
		return entity.ContinueApply(t, repay{5, time.Hour})
	})
	succeeds(t, err)
	equal(t, "the first part", first, sheaftest.Effects{Next: repay{5, time.Hour}})

	_, did, err := ann.RunPart(first.Next)
	succeeds(t, err)
	equal(t, "the wait", did, sheaftest.Effects{PostponedFor: time.Hour})

	ann.State.Cents += 4
	ann.TimesOut = true // the condition comes first
	_, did, err = ann.RunPart(first.Next)
	succeeds(t, err)
	equal(t, "the end", did, sheaftest.Effects{Steps: []sheaftest.Sent{{To: "Account/bank", Command: credit{5}}}})
	equal(t, "the cents", ann.State.Cents, 1)
}

func TestFailedFollowsOnlyALaterPart(t *testing.T) {
	for _, limit := range []time.Duration{0, time.Hour} {
		ann := sheaftest.NewEntity[Account](t, lender(), "ann")
		ann.TimesOut = limit > 0
		_, err := ann.Run(repay{5, limit}.Apply)
		equal(t, "the first part has timed out", errors.Is(err, entity.ErrTimeout), true)
		equal(t, "the cents after it", ann.State.Cents, 0)

		_, did, err := ann.RunPart(repay{5, limit})
		equal(t, "the later part has timed out", errors.Is(err, entity.ErrTimeout), true)
		equal(t, "the cents after it", ann.State.Cents, -1)
		equal(t, "the effects", did, sheaftest.Effects{
			Steps: []sheaftest.Sent{{Command: mail{"overdue"}}},
			Sent:  []sheaftest.Sent{{To: "Account/bank", Command: credit{1}}},
		})
	}
}

func TestMisuseOfUntilOrContinueFailsTheTest(t *testing.T) {
	for want, method := range map[string]func(*entity.Turn, *Account) error{
		"changed the state before Until": func(t *entity.Turn, a *Account) error {
			a.Cents++
			return t.Until(true, time.Hour)
		},
		"called Until before Until": func(t *entity.Turn, _ *Account) error {
			return errors.Join(t.Until(true, time.Hour), t.Until(true, time.Hour))
		},
		"started a step": func(t *entity.Turn, _ *Account) error {
			return errors.Join(t.Sleep(time.Second), t.Until(false, time.Hour))
		},
		"changed the state after Continue": func(t *entity.Turn, a *Account) error {
			defer func() { a.Cents++ }()
			return entity.ContinueApply(t, repay{})
		},
		"fee": func(t *entity.Turn, _ *Account) error { return entity.ContinueApply(t, fee{}) }, // not listed
	} {
		says(t, sheaftest.NewEntity[Account](t, lender(), "ann").CheckRun(method), want)
	}

	ann := sheaftest.NewEntity[Account](t, lender(), "ann")
	continues := func(t *entity.Turn, _ *Account) error {
		_, err := entity.Continue(t, mature{})
		return err
	}
	says(t, ann.CheckReply(continues, new(7)), "a reply of its own")
	says(t, ann.CheckReply(continues, new("")), "waits for a string")
	for _, part := range []any{nil, mail{}, repay{}.Apply} {
		says(t, sheaftest.CheckPart[Account](part), "pass Effects.Next")
	}
}

func TestSkipJumpsToDeadlinesAndToConditionsOnTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const year = 365 * 24 * time.Hour
		c := sheaftest.NewCluster(t, lender(), 1)
		ticked := c.Ticked()
		c.Send(entity.Telling("ann", repay{5, year}), entity.Asking("bob", mature{time.Now().Add(year)}))
		c.Skip(year - time.Minute)
		equal(t, "the rejections before the deadline", len(c.Rejected()), 0)
		c.Skip(2 * time.Minute)
		if got := c.Rejected(); len(got) != 1 || !errors.Is(got[0].Err, entity.ErrTimeout) {
			t.Errorf("got the rejections %v, want one time-out", got)
		}
		c.Skip(year / 4)
		equal(t, "the runs of mature", len(c.States()["Account/bob"].Of.Account.Paid), 1)
		if got := ticked(); got > 5*time.Minute {
			t.Errorf("the member has run for %v, want only moments around each wake-up", got)
		}
	})
}
