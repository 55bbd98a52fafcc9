package saga_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

func never(Job) bool     { return false }
func always(Job) bool    { return true }
func isLarge(j Job) bool { return j.Cents > 5 }

func TestConditionRunsOrSkipsEachSortOfStep(t *testing.T) {
	for _, c := range []struct {
		cents, left  int
		steps, calls string
	}{
		{3, 4, "done done done done done done", "a b"},
		{2, 10, "done skipped skipped skipped skipped skipped", "a"},
	} {
		t.Run(c.steps, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				steps := []saga.Step[Job]{l.setting("a", double)}
				for _, step := range []saga.Step[Job]{l.call("b"), hold(), wait("go"), nap(), sleep("end", 0)} {
					steps = append(steps, saga.If(isLarge, step))
				}
				l.open(steps...)
				must(t, entity.Tell(t.Context(), l.in, "ann", open{10}))
				tell(l, start{Input: Job{Cents: c.cents, Note: "ann"}})
				tell(l, signal{Step: "go", Fields: []string{}})
				l.wantEnd(nil, c.steps)
				l.wantCalls(c.calls)
				l.wantCents("ann", c.left)
			})
		})
	}
}

func TestNestedConditionsMustAllHold(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		a := saga.If(always, l.call("a"))
		_ = saga.If(never, a) // leaves a as it is
		l.open(saga.If(always, a), saga.If(never, saga.If(always, wait("b"))), saga.If(always, saga.If(never, wait("c"))))
		tell(l, start{})
		l.wantEnd(nil, "done skipped skipped")
		e := l.explained()
		want(t, "the explanation", e.Doing+" "+e.Steps[1].Status, "All steps are done or skipped. skipped")
	})
}

func TestDecisionOutlastsChangesOfTheFieldsAndOfTheRelease(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		isSmall := func(j Job) bool { return !isLarge(j) }
		l.startPaying(saga.If(isLarge, l.call("a")), saga.If(isSmall, hold()), wait("go"), wait("end"))
		pass(5 * time.Second)
		tell(l, signal{Step: "go", Set: Job{Cents: 9}})
		pass(time.Second)
		must(t, l.tryOpen(version(1, jobs(hold(), wait("go"), wait("end")))))
		tell(l, forget{Fields: []string{"Tenant"}})
		tell(l, cancel{})
		l.wantEnd(saga.ErrCancelled, "skipped undone undone failed")
		l.wantCalls("")
		l.wantCents("ann", 10)
	})
}

func TestSkippedStepKeepsNoCopyOfTheFields(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(saga.If(never, hold()), nap())
		tell(l, start{Input: Job{Note: "4111-1111"}})
		tell(l, annotate{"gone"})
		_, state := l.stored("Job/1")
		want(t, "the old note is stored", bytes.Contains(state, []byte("4111")), false)
	})
}

func TestSignalForASkippedWaitHasNoEffect(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(saga.If(isLarge, wait("go")), nap())
		tell(l, start{Input: Job{Cents: 3}})
		tell(l, signal{Step: "go", Set: Job{Cents: 9}})
		wantIs(t, try(l, signal{Step: "go", Strict: true}), saga.ErrTooLate)
		want(t, "the cents", l.wantEnd(nil, "skipped done").Cents, 3)
	})
}

func TestSkippedStepIsNoPointOfNoReturn(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		l.set("mail", failing(entity.Final(errFunds)))
		l.open(l.call("a"), saga.If(never, l.permanent("pay")), l.permanent("mail"))
		tell(l, start{})
		l.wantEnd(errFunds, "undone skipped failed")
		l.wantCalls("a -a")
	})
}

func TestSkippedChildIsNeverStarted(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		hasMoney := func(p Project) bool { return p.Cents > 0 }
		must(t, l.tryOpen(projects([]saga.Step[Job]{l.call("a")}, saga.If(hasMoney, runsJob()), review())))
		tellProject(l, saga.Start[Project]{})
		tellProject(l, saga.Cancel[Project]{})
		l.wantProject(saga.ErrCancelled, "skipped failed")
		_, err := entity.Get[Job](t.Context(), l.in, "1")
		wantIs(t, err, entity.ErrNotFound)
	})
}

func TestChildThatSkipsAllIsDoneAndCanBeUndone(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		l.startProject(saga.If(never, l.call("a")))
		pass(5 * time.Second)
		l.wantEnd(nil, "skipped")
		tellProject(l, saga.Cancel[Project]{})
		l.wantProject(saga.ErrCancelled, "undone failed")
		l.wantEnd(saga.ErrCancelled, "skipped")
	})
}

func TestConditionThatPanicsWaitsForAFixOrAnOrder(t *testing.T) {
	bug := func(Job) bool { panic("a bug") }
	t.Run("a fix", func(t *testing.T) {
		inLab(t, func(t *testing.T, l *lab) {
			l.open(saga.If(bug, l.call("a")))
			wantText(t, try(l, start{}), "a bug")
			l.startPaying(hold(), saga.If(bug, l.call("a")))
			pass(10 * time.Second)
			l.wantProblem("a bug")
			l.open(hold(), saga.If(never, l.call("a")))
			l.wantEnd(nil, "done skipped")
			l.wantCents("ann", 7)
		})
	})
	failingAndDropping(t, "before a payment", func(_ *testing.T, l *lab, end func()) {
		l.startPaying(hold(), saga.If(bug, l.call("a")))
		end()
		l.wantEnd(saga.ErrUndone, "undone failed")
		l.wantCalls("")
		l.wantCents("ann", 10)
	})
	failingAndDropping(t, "after a payment", func(_ *testing.T, l *lab, end func()) {
		l.startPaying(l.permanent("pay"), saga.If(bug, l.permanent("a")), l.permanent("mail"))
		end()
		l.wantSteps("done abandoned done")
		l.wantCalls("pay mail")
	})
}

// Its input may lack what the condition reads.
func TestSagaThatBeganWithoutAConditionRunsTheStep(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		l.open(wait("go"), l.call("a"))
		tell(l, start{})
		l.open(wait("go"), saga.If(never, l.call("a")), nap())
		tell(l, signal{Step: "go"})
		l.wantEnd(nil, "done done")
	})
}

func TestReleaseThatLacksANeededConditionIsRefused(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(wait("go"), saga.If(never, l.call("a")), wait("end"))
		tell(l, start{})
		without := jobs(wait("go"), l.call("a"), wait("end"))
		l.wantRefusal(without, "Job.if a")
		l.wantRefusal(version(1, without), `the condition of step "a" is gone, and the saga "Job/1" needs it`)

		// A retired step keeps its condition, also through a migration.
		parts := jobParts(wait("go"), saga.If(isLarge, l.call("a")).Retired(), wait("end"))
		must(t, l.tryOpen(version(1, newWallet(append(parts, entity.MigrateFrom[Job](0, func(j Job) Job { return j }))...))))
		tell(l, signal{Step: "go"})
		pass(time.Second)
		must(t, l.tryOpen(version(2, without)))
		l.wantSteps("done skipped running")
	})
}

func TestOlderReleaseWaitsAtAConditionThatItLacks(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		older := jobs(wait("go"), l.call("a"))
		newer := version(1, jobs(wait("go"), saga.If(never, l.call("a"))))
		newer.Reversible = true
		must(t, l.tryOpen(older))
		must(t, entity.Tell(t.Context(), l.in, "ann", open{}))
		must(t, l.tryOpen(newer))
		tell(l, start{})

		must(t, l.tryOpen(older))
		tell(l, signal{Step: "go"})
		pass(10 * time.Second)
		l.wantProblem("it waits until you deploy version 1")
		l.wantSteps("running pending")
		must(t, l.tryOpen(newer))
		l.wantEnd(nil, "done skipped")
		l.wantCalls("")
	})
}

func TestDroppingASleepOrAConditionNeedsAStopUnlessItWasRetired(t *testing.T) {
	for name, step := range map[string]saga.Step[Job]{"sleep": sleep("a", 0), "condition": saga.If(never, wait("a"))} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				next := map[string]app{"sleep": jobs(wait("go")), "condition": jobs(wait("a"), wait("go"))}[name]
				for i, first := range []saga.Step[Job]{step, step.Retired()} {
					l.open(first, wait("go"))
					must(t, entity.Tell(t.Context(), l.in, fmt.Sprint(i), start{}))
					verdict := l.check(version(1, next))
					must(t, verdict.Refusal)
					want(t, "it needs a stop", verdict.NeedsStop != nil, i == 0)
				}
			})
		})
	}
}
