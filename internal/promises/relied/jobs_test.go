package relied

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestVoidFollowsAChargeThatHasOutlivedItsClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen witness
		var isBegun atomic.Bool
		charged := func(ctx context.Context) error {
			if isBegun.Swap(true) {
				return work(ctx, time.Hour)
			}
			pass(20 * time.Second) // its client takes no context, but keeps within the Timeout
			seen.note("charge")
			return nil
		}
		voided := func(context.Context) error {
			seen.note("void")
			return nil
		}
		cfg := onDisk(t.TempDir())
		old := open(t, cfg, carefulApp(entity.CallLimits{}, charged, voided))
		send(t, old, entity.Telling("17", careful{}))
		pass(time.Second)
		_ = old.Close(within(t, 5*time.Second))

		in := open(t, cfg, carefulApp(entity.CallLimits{}, charged, voided))
		_, err := entity.Ask(t.Context(), in, "17", giveUp{})
		must(t, err)
		pass(time.Minute)
		want(t, "what the bank has seen", fmt.Sprint(seen.all()), "[charge void]")
	})
}

// job is a call that any member may make.
type (
	job   struct{ Cents int }
	begin struct{ Cents int }
)

func (c begin) Apply(t *entity.Turn, _ *Order) error {
	entity.Call(t, job(c))
	return nil
}

func (job) Done(_ *entity.Turn, o *Order, _ string, err error) {
	o.Status = "done"
	if err != nil {
		o.Status = "failed"
	}
}

func studio(limits entity.CallLimits, do func(context.Context, job) error, parts ...entity.Part) application {
	try := func(ctx context.Context, _ string, j job) (string, error) { return "", do(ctx, j) }
	return newApp(append(parts, entity.Applies[begin](), entity.Calls(try, limits))...)
}

// A long job takes the only slot of one member, and bad requests fail on the other.
func TestRetryRunsWhereItHasFailedIfNoOtherMemberIsFree(t *testing.T) {
	const long, bad, flaky = 1, 2, 3
	synctest.Test(t, func(t *testing.T) {
		do := func(ctx context.Context, j job) error {
			switch {
			case j.Cents == long:
				return work(ctx, time.Hour)
			case j.Cents == bad, j.Cents == flaky && entity.Try(ctx) == 1:
				return errors.New("503")
			}
			return nil
		}
		c := sheaftest.NewCluster(t, studio(entity.CallLimits{Timeout: time.Hour, PerMember: new(1)}, do), 2)
		in := c.Member(0)
		for i, j := range []int{long, 0, bad, 0, bad, 0, bad, 0, bad} {
			must(t, entity.Tell(t.Context(), in, fmt.Sprint(i), begin{j}))
			pass(2 * time.Second)
		}
		must(t, entity.Tell(t.Context(), in, "17", begin{flaky}))
		wantAtMost(t, "the wait for the retry", awaitStatus(t, in, "17", "done"), 5*time.Second)
	})
}

// waitBehindSilence cuts a member off while it has an attempt. It returns when the call ends elsewhere.
func waitBehindSilence(t *testing.T, timeout time.Duration) time.Duration {
	var victim atomic.Pointer[instance]
	var isBegun atomic.Bool
	do := func(ctx context.Context, _ job) error {
		if entity.InstanceOf[kinds](ctx) != victim.Load() {
			return nil
		}
		isBegun.Store(true)
		return work(ctx, time.Second)
	}
	c := sheaftest.NewCluster(t, studio(entity.CallLimits{Timeout: timeout, PerMember: new(1)}, do), 3)
	in := c.Member(c.Coordinator())
	silent := (c.Coordinator() + 1) % 3
	victim.Store(c.Member(silent))

	id := ""
	for !isBegun.Load() {
		id += "x"
		must(t, entity.Tell(t.Context(), in, id, begin{}))
		pass(100 * time.Millisecond)
	}
	c.Cut(silent)
	defer c.Heal()
	return awaitStatus(t, in, id, "done")
}

// Its attempt has timed out when the others leave the member out.
func TestShortCallOfASilentMemberIsRepeatedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantAtMost(t, "the wait for the call", waitBehindSilence(t, 2*time.Second), 6*time.Second)
	})
}

func TestCallWithTheDefaultTimeoutOfASilentMemberIsRepeatedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantAtMost(t, "the wait for the call", waitBehindSilence(t, 0), 6*time.Second)
	})
}

// Two requests each end the process that runs them, and a supervisor starts it again after a second.
func TestCallsThatEndTheirProcessesSoonLetTheClusterServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dying := make(chan *instance, 100)
		do := func(ctx context.Context, _ job) error {
			dying <- entity.InstanceOf[kinds](ctx)
			return work(ctx, time.Hour)
		}
		c := sheaftest.NewCluster(t, studio(entity.CallLimits{Timeout: time.Hour, PerMember: new(4)}, do), 3)
		c.Send(entity.Telling("1", begin{}), entity.Telling("2", begin{}))

		crashes := 0
		for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); pass(time.Second) {
			for len(dying) > 0 {
				if i := slices.Index([]*instance{c.Member(0), c.Member(1), c.Member(2)}, <-dying); i >= 0 {
					crashes++
					c.Crash(i)
					pass(time.Second)
					c.Start(i)
				}
			}
		}
		wantAtMost(t, "the crashes", crashes, 14)
		must(t, entity.Tell(within(t, 10*time.Second), c.Member(0), "ann", deposit{1}))
	})
}

// rollOut starts a member of version 2 beside one of version 1, and closes that while it has long jobs.
// Meanwhile six jobs of five euros are ordered. Version 2 counts cents. It returns what the bank has seen.
func rollOut(t *testing.T) (beforeSwitch, all []string) {
	var bank witness
	version := func(number, centsInUnit int, parts ...entity.Part) application {
		do := func(ctx context.Context, j job) error {
			if j.Cents == 0 {
				return work(ctx, 40*time.Second)
			}
			bank.note(fmt.Sprint(j.Cents*centsInUnit, " by version ", number))
			return nil
		}
		app := studio(entity.CallLimits{Timeout: time.Hour, PerMember: new(4)}, do, parts...)
		app.Version = number
		return app
	}
	toCents := entity.MigrateFrom[job](1, func(j job) job { return job{100 * j.Cents} })

	c := newMembers(t, inMemoryBucket)
	old, other := c.start(version(1, 100)), c.start(version(1, 100))
	must(t, other.Close(t.Context()))
	must(t, entity.Tell(t.Context(), old, "long", begin{}))
	c.start(version(2, 1, toCents))
	closed := make(chan error)
	go func() { closed <- old.Close(t.Context()) }()
	for i := range 6 {
		pass(time.Second)
		must(t, entity.Tell(t.Context(), old, fmt.Sprint(i), begin{5}))
	}
	pass(time.Second)
	beforeSwitch = bank.all()

	must(t, <-closed)
	c.start(version(2, 1, toCents))
	pass(time.Minute)
	return beforeSwitch, bank.all()
}

func TestBankGetsTheRightAmountsThroughARolloutWithAMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, seen := rollOut(t)
		want(t, "the charges", len(seen), 6)
		want(t, "those of 500 cents", strings.Count(fmt.Sprint(seen), "500 by"), 6)
	})
}

// The manual says to raise the version if old and new code must not run side by side.
func TestNewVersionMakesNoAttemptWhileTheOldOneRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen, _ := rollOut(t)
		want(t, "the attempts of version 2", strings.Count(fmt.Sprint(seen), "version 2"), 0)
	})
}
