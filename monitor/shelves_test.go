//go:build slow

package monitor_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// In these tests most of what is pending in an entity lies in rows.

type (
	// chargeHourly sets some timers, each for an earlier hour than the one before.
	chargeHourly struct{ Hours int64 }
	// awaitCents has a number by which a test tells it from others.
	awaitCents struct{ Cents, Number int64 }
	awaitOther struct{ ID string }
	// chargeBuggy sends some commands, of which the first has a fault.
	chargeBuggy struct{ Times int }
)

func (c chargeHourly) Apply(t *entity.Turn, _ *Account) error {
	for hour := c.Hours; hour > 0; hour-- {
		entity.SendAfter(t, time.Duration(hour)*time.Hour, t.ID(), charge{hour})
	}
	return nil
}

func (c awaitCents) Apply(t *entity.Turn, a *Account) error {
	return t.Until(a.Cents >= c.Cents, 24*time.Hour)
}

func (c awaitOther) Apply(t *entity.Turn, _ *Account) error {
	_, err := entity.TellStep(t, c.ID, awaitCents{Cents: 2}).Stays().Wait()
	return err
}

func (c chargeBuggy) Apply(t *entity.Turn, _ *Account) error {
	for range c.Times {
		entity.Send(t, "buggy", charge{1})
	}
	return nil
}

func inCrowdedBank(t *testing.T, test func(*office)) {
	synctest.Test(t, func(t *testing.T) {
		o := &office{T: t, options: forAnn()}
		app := o.app(entity.Applies[chargeHourly](), entity.Applies[awaitCents](), entity.Applies[awaitOther](),
			entity.Applies[chargeBuggy]())
		o.cluster = sheaftest.NewCluster(t, app, 3)
		o.member = o.cluster.Member
		test(o)
	})
}

func repeated[C entity.Command[Account]](n int, id string, c C) []entity.Event {
	return slices.Repeat([]entity.Event{entity.Telling(id, c)}, n)
}

func TestPageListsTheFirstOfAThousandTimers(t *testing.T) {
	inCrowdedBank(t, func(o *office) {
		o.tell(entity.Telling("a", chargeHourly{1000}))
		o.tell(entity.Telling("a", chargeHourly{1}))
		for range 3 {
			e := o.entity("Account/a")
			o.want(e, `^Waiting for the timer Account.charge. It is due in (59|60) min`)
			o.want(e.Notes, `^\[901 more items`)
			o.want(fmt.Sprintf("%s %s", e.Pending[1].Fields, e.Pending[99].Fields), `^{"Cents":1} {"Cents":99}$`)
		}
	})
}

func TestWaitersShowAlthoughAllAreRows(t *testing.T) {
	inCrowdedBank(t, func(o *office) {
		// The first and the last waiters are in the state, and the charge ends these.
		events := repeated(130, "a", awaitCents{Cents: 1})
		for i := range int64(1000) {
			events = append(events, entity.Telling("a", awaitCents{Cents: 2, Number: i}))
		}
		o.lend(slices.Concat(events, repeated(130, "a", awaitCents{Cents: 1}), repeated(1, "a", charge{1}))...)

		o.want(read[explain.Census](o, "census?kind=Account").Counts, `^map\[waiting:1\]$`)
		o.want(o.get("entities?id=a").Body, `"Status":"waiting","Doing":"It has postponed 1000 commands."`)
		e := o.entity("Account/a")
		o.want(e.Status+": "+e.Doing, `^waiting: Account.awaitCents has waited for its condition`)
		o.want(e.Notes, `^\[900 more items .* 1000 commands are postponed.\]$`)
		o.want(fmt.Sprintf("%s %s", e.Pending[0].Fields, e.Pending[99].Fields), `^{"Cents":2} .*"Number":99}$`)

		o.act(o.press(&e.Pending[99], "Fail"))
		o.want(o.entity("Account/a").Notes, `999 commands are postponed`)
		o.want(len(o.cluster.Rejected()), `^1$`)

		// A timer must not speak for them.
		o.tell(entity.Telling("a", chargeHourly{1}))
		o.want(o.get("entities?id=a").Body, `"Doing":"It has postponed 999 commands."}`)
	})
}

func TestTrailFindsARequestThatIsARow(t *testing.T) {
	inCrowdedBank(t, func(o *office) {
		others := repeated(500, "b", awaitCents{Cents: 2})
		o.lend(others...)
		o.lend(entity.Telling("a", awaitOther{"b"}))
		o.lend(others...)
		o.want(o.entity("Account/a"), `It waits for Account.awaitCents in Account/b, which is postponed. Its Until`)
	})
}

func TestCommandOfALongLineCanBeFailedOnceItIsARow(t *testing.T) {
	inCrowdedBank(t, func(o *office) {
		o.tell(entity.Telling("a", chargeBuggy{100}))
		seen := o.entity("Account/buggy").Pending[99]
		o.tell(entity.Telling("a", chargeBuggy{900}))

		e := o.entity("Account/buggy")
		o.want(e.Status+": "+e.Why, `^stuck: .*no currency`)
		o.want(len(e.Pending), `^100$`)
		o.want(e.Notes, `^\[900 more items`)
		o.act(o.press(&seen, "Fail"))
		o.want(o.entity("Account/buggy").Notes, `^\[899 more items`)
		o.want(o.post("/action", o.press(&seen, "Fail")), `^409.*no longer pending`)
		o.want(o.cluster.Rejected(), `failed by ann`)
	})
}
