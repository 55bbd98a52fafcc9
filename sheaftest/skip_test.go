//go:build slow

package sheaftest_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/view"
)

const (
	day  = 24 * time.Hour
	year = 366 * day
)

// later calls, delays a fee to another account, or panics.
type later struct {
	Mail, Panics bool
	To           string
	After        time.Duration
}

func (c later) Apply(t *entity.Turn, _ *Account) error {
	switch {
	case c.Panics && c.After == 0:
		panic("a bug")
	case c.Panics:
		entity.SendAfter(t, c.After, t.ID(), later{Panics: true})
	case c.Mail:
		entity.Call(t, mail{})
	default:
		entity.SendAfter(t, c.After, c.To, credit{1})
	}
	return nil
}

func inSizes(t *testing.T, test func(t *testing.T, members int)) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprint(n, " members"), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, n) }) })
	}
}

// soonAfter checks virtual times.
func soonAfter(t *testing.T, what string, got, due time.Time) {
	t.Helper()
	if got.Before(due) || got.Sub(due) > 500*time.Millisecond {
		t.Errorf("%s: got %v, want %v or soon after", what, got, due)
	}
}

// ticksAtMost fails the test at its end if the members have run for longer than some virtual time.
func ticksAtMost(t *testing.T, ticked func() time.Duration, most time.Duration) {
	t.Helper()
	t.Cleanup(func() {
		if got := ticked(); got > most {
			t.Errorf("the members ran for %v, want at most %v", got, most)
		}
	})
}

func TestYearOfMonthlyFees(t *testing.T) {
	inSizes(t, func(t *testing.T, members int) {
		c := sheaftest.NewCluster(t, bank(fakeMail), members)
		ticksAtMost(t, c.Ticked(), 30*time.Second)
		before := c.Member(0).Status()
		for i := range 10 {
			c.Send(entity.Telling(fmt.Sprint(i), open{10_000}))
		}
		end := time.Now().Add(year)
		c.Skip(year)
		soonAfter(t, "the end", time.Now(), end)
		states := c.States()
		equal(t, "the bank", states["Account/bank"].Of.Account.Cents, 10*12*feeCents)
		for i := range 10 {
			a := states[entity.Key[Account](fmt.Sprint(i))].Of.Account
			equal(t, "cents, fees and mails", []int{a.Cents, len(a.Paid), len(a.Mails)}, []int{10_000 - 12*feeCents, 12, 12})
			for month, at := range a.Paid {
				soonAfter(t, "a fee", at, time.Date(2000, time.Month(2+month), 1, 0, 0, 0, 0, time.UTC))
				soonAfter(t, "its mail", a.Mails[month], at)
			}
		}
		after := c.Member(0).Status()
		equal(t, "the term and the abandoned epochs", []uint64{after.Term, after.Counts.Abandoned},
			[]uint64{before.Term, before.Counts.Abandoned})
	})
}

func TestSkipEndsAfterWhatIsDueAndBeforeTheRest(t *testing.T) {
	inSizes(t, func(t *testing.T, members int) {
		c := sheaftest.NewCluster(t, bank(fakeMail), members)
		c.Send(entity.Telling("a", later{To: "due", After: day}),
			entity.Telling("a", later{To: "not", After: day + time.Second}))
		c.Skip(day)
		for id, want := range map[string]bool{"due": true, "not": false} {
			_, found, err := c.Member(0).Get(t.Context(), entity.Key[Account](id))
			succeeds(t, err)
			equal(t, id, found, want)
		}
	})
}

func TestSkipRunsTheTimersOfMembersThatHaveGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, bank(fakeMail), 3)
		ticksAtMost(t, c.Ticked(), 3*time.Minute)
		for i := range 20 {
			c.Send(entity.Telling(fmt.Sprint(i), open{10_000}))
		}
		c.Skip(day)
		c.Crash(0)
		c.Skip(31 * day)
		succeeds(t, c.Member(1).Close(t.Context()))
		c.Skip(31 * day)
		c.Crash(2)
		c.Skip(7 * day)
		c.Start(0)
		c.Start(1)
		c.Cut(1)
		c.Skip(10 * time.Second)
		c.Heal()
		c.Skip(31 * day)
		states := c.States()
		for i := range 20 {
			paid := states[entity.Key[Account](fmt.Sprint(i))].Of.Account.Paid
			equal(t, "fees", len(paid), 3)
			for month, at := range paid {
				soonAfter(t, "a fee", at, time.Date(2000, time.Month(2+month), 1, 0, 0, 0, 0, time.UTC))
			}
		}
	})
}

func TestSkipKeepsThePausesAndTimeOutsOfCalls(t *testing.T) {
	inSizes(t, func(t *testing.T, members int) {
		var tries atomic.Int64
		release := make(chan struct{})
		defer close(release)
		send := func(ctx context.Context, _ string, _ mail) (bool, error) {
			tries.Add(1)
			switch entity.Try(ctx) {
			case 1:
				return false, errors.New("down")
			case 2:
				<-ctx.Done() // for an hour
				return false, entity.RetryAfter(ctx.Err(), 10*time.Hour)
			}
			<-release // ignores its context, until the call is given up
			return true, nil
		}
		limits := entity.CallLimits{Timeout: time.Hour, GiveUpAfter: 14 * time.Hour}
		c := sheaftest.NewCluster(t, entity.NewApp[kinds]("bank", bankParts(send, limits)...), members)
		ticksAtMost(t, c.Ticked(), 30*time.Second)
		c.Send(entity.Telling("ann", later{Mail: true}))
		began := time.Now()
		c.Skip(11 * time.Hour)
		equal(t, "tries before the pause ends", tries.Load(), 2)
		c.Skip(4 * time.Hour)
		equal(t, "tries", tries.Load(), 3)
		ended := c.States()["Account/ann"].Of.Account.Mails[0]
		equal(t, "it is given up", ended.Sub(began).Truncate(2*time.Second), 14*time.Hour)
	})
}

func TestGoroutinesOfTheTestUseTheClusterWhileItSkips(t *testing.T) {
	inSizes(t, func(t *testing.T, members int) {
		ctx, c := t.Context(), sheaftest.NewCluster(t, bank(fakeMail), members)
		ticksAtMost(t, c.Ticked(), time.Minute)
		in := c.Member(members - 1)
		p, err := in.Producer(ctx, "p")
		succeeds(t, err)
		r, err := in.Resumable(ctx, "r")
		succeeds(t, err)
		v, err := view.Of(ctx, in, nil)
		succeeds(t, err)
		defer v.Close()
		steps := []func() error{
			func() error { _, err := p.Send(ctx, entity.Telling("ann", credit{10})); return err },
			func() error { return r.Send(ctx, 1, entity.Telling("ann", later{To: "ann", After: time.Hour})) },
			func() error {
				s, _, err := in.Get(ctx, "Account/ann")
				equal(t, "the live cents", s.Of.Account, &Account{Cents: 11})
				return err
			},
			func() error { _, err := entity.Ask(ctx, p, "ann", withdraw{4}); return err },
			func() error { _, err := in.Producer(ctx, "q"); return err },
			func() error { return v.Sync(ctx) },
			func() error { return r.Finish(ctx) },
			func() error { return p.Close(ctx) },
		}
		var all sync.WaitGroup
		all.Go(func() {
			for i, step := range steps {
				began := <-time.After(30 * day)
				if err := step(); err != nil {
					t.Errorf("step %d: %v", i, err)
				}
				soonAfter(t, fmt.Sprint("the end of step ", i), time.Now(), began)
			}
		})
		c.Skip(year)
		all.Wait()
		s, _ := v.Get("Account/ann")
		equal(t, "the cents in the view", s.Of.Account, &Account{Cents: 7})
	})
}

var rings = sheaf.NewOutput[visit]("rings")

// alarms is a plain app whose keys wake up three times, a week apart.
func alarms(out sheaf.Outlet) sheaf.App[string, visit, []time.Time] {
	return sheaf.App[string, visit, []time.Time]{
		Name: "alarms", KeyOf: func(v visit) string { return v.Page }, Outputs: []sheaf.Outlet{out},
		Update: func(t *sheaf.Turn, _ *[]time.Time, _ visit) error {
			t.WakeAt(t.Now().Add(7 * day))
			return nil
		},
		Wake: func(t *sheaf.Turn, k string, woke *[]time.Time) error {
			*woke = append(*woke, time.Now())
			rings.Emit(t, visit{Page: k, Who: fmt.Sprint("ring ", len(*woke))})
			if len(*woke) < 3 {
				t.WakeAt(t.Now().Add(7 * day))
			}
			return nil
		},
	}
}

func TestSkipRunsWakeUpsOfAllClustersOfTheTest(t *testing.T) {
	slowtest.Costly(t)
	inSizes(t, func(t *testing.T, members int) {
		echoes := alarms(rings.To(&sheaftest.Sink[visit]{}))
		echoes.KeyOf = func(v visit) string { return v.Who }
		first := sheaftest.NewCluster(t, alarms(rings.ToFeed()), members)
		second := sheaftest.Follow(first, rings, echoes, members)
		ticksAtMost(t, first.Ticked(), 2*time.Minute)
		first.Send(visit{Page: "a"})
		began := time.Now()
		first.Skip(15 * day)
		first.Crash(0) // the feed now searches the store
		first.Start(0)
		second.Skip(year)
		first.End()
		second.Skip(year)
		weeks := func(all []time.Time) (since []time.Duration) {
			for _, at := range all {
				since = append(since, at.Sub(began).Truncate(5*time.Second))
			}
			return since
		}
		equal(t, "the first", weeks(first.States()["a"]), []time.Duration{7 * day, 14 * day, 21 * day})
		equal(t, "the second", weeks(second.States()["ring 3"]), []time.Duration{28 * day, 35 * day, 42 * day})
	})
}

func TestSkipLetsSourcesBecomeIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := bank(fakeMail)
		app.FollowSources, app.IdleAfter = true, 20*time.Second
		c := sheaftest.NewCluster(t, app, 1)
		ticksAtMost(t, c.Ticked(), 3*time.Minute)
		c.Send(entity.Telling("ann", open{1000}))
		c.Skip(61 * day)
		paid := c.States()["Account/ann"].Of.Account.Paid
		equal(t, "fees", len(paid), 2)
		soonAfter(t, "the first", paid[0], time.Date(2000, 2, 1, 0, 0, 0, 0, time.UTC))
	})
}

func TestSkipSaysForWhatItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, bank(fakeMail), 1)
		c.Cut(0)
		says(t, c.CheckSkip(year), "10m0s could not be skipped", "a member is cut off: call Heal")
	})
}

func TestSkipNamesACommandThatPanicsForEver(t *testing.T) {
	slowtest.Mark(t, "it runs for ten minutes of virtual time, with thousands of epochs")
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, bank(fakeMail), 1)
		c.Send(entity.Telling("ann", later{Panics: true, After: day}))
		says(t, c.CheckSkip(year), "Account/ann", "a bug")
	})
}
