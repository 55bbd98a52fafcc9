package saga_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// purge deletes a job, and gives up its effects unless it is careless.
type purge struct{ IsCareless bool }

func (c purge) Apply(t *entity.Turn, j *Job) error {
	if !c.IsCareless {
		j.Saga.Status = saga.Undone
	}
	t.Delete()
	return nil
}

// toJob returns a command for the job "1".
func toJob[C entity.Command[Job]](c C) entity.Event { return entity.Telling[Job]("1", c) }

// send sends commands in one batch, as from a log: nobody waits for their refusals.
func (l *lab) send(events ...entity.Event) {
	l.t.Helper()
	p, err := l.in.Producer(l.t.Context(), "log")
	must(l.t, err)
	_, err = p.SendBatch(l.t.Context(), events)
	must(l.t, err)
	pass(3 * time.Second)
	_ = p.Close(l.t.Context()) // it may report a refusal
}

func TestReplyForADeletedSagaDoesNotReachTheNext(t *testing.T) {
	for _, c := range []struct {
		first, second, left int
		reason              error
		steps               string
	}{{1, 5000, 9, errFunds, "failed"}, {5000, 2, 8, nil, "done"}} {
		t.Run(c.steps, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.open(hold())
				must(t, entity.Tell(t.Context(), l.in, "ann", open{10}))
				starting := func(cents int) entity.Event { return toJob(start{Input: Job{Cents: cents, Note: "ann"}}) }
				l.send(starting(c.first), toJob(purge{}), starting(c.second))
				l.wantEnd(c.reason, c.steps)
				l.wantCents("ann", c.left)
				l.wantProblem("")
			})
		})
	}
}

func TestSagaIsNotDeletedWhileItOwesAnUndoing(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(l.call("a"), wait("go"))
		tell(l, start{})
		pass(time.Second)
		if err := try(l, purge{IsCareless: true}); !strings.Contains(fmt.Sprint(err), "give it saga.Cancel") {
			t.Errorf("the deletion has returned %v, want a refusal", err)
		}
		tell(l, cancel{})
		l.wantEnd(saga.ErrCancelled, "undone failed")
		tell(l, purge{IsCareless: true})
	})
}

func TestSignalForADeletedSagaDoesNotReachTheNext(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		l.open(wait("go"))
		l.send(toJob(start{}), toJob(signal{Step: "go"}), toJob(purge{}), toJob(start{}))
		l.wantEnd(saga.ErrTimeout, "failed")
	})
}

func TestEarlySignalsWaitForTheStartInOrder(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(wait("go"), l.call("a"))
		wantIs(t, try(l, signal{Step: "go"}), entity.ErrNotFound)
		setting := func(cents int) entity.Event { return toJob(signal{Step: "go", Set: Job{Cents: cents}}) }
		l.send(toJob(signal{Step: "typo"}), setting(1), setting(2))
		_, err := saga.Result[Job](t.Context(), l.in, "1")
		wantIs(t, err, entity.ErrNotFound)

		// Their time passes in an outage, in which the start could not arrive.
		l.crash()
		pass(2 * time.Hour)
		l.open(wait("go"), l.call("a"))
		pass(10 * time.Second)
		l.send(toJob(start{}), setting(3))
		want(t, "the results", fmt.Sprint(l.wantEnd(nil, "done done").Results), "[a1]")
		l.wantProblem(`no step "typo"`)
	})
}

func TestEarlyCancelPreventsTheFirstStep(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		l.open(l.permanent("a"))
		l.send(toJob(cancel{}), toJob(start{}))
		l.wantEnd(saga.ErrCancelled, "pending")
		l.wantCalls("")
	})
}

func TestEarlySignalIsRejectedAfterAnHour(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		l.open(wait("go"))
		l.send(toJob(signal{Step: "go"}))
		l.crash() // an instance would tick through the hour
		pass(57 * time.Minute)
		l.open(wait("go"))
		pass(2 * time.Minute)
		l.wantProblem("")
		pass(2 * time.Minute)
		l.wantProblem(entity.ErrNotFound.Error())
		tell(l, start{})
		l.wantEnd(saga.ErrTimeout, "failed")
	})
}

func TestKeyGivesEachInputItsOwnIDs(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(l.call("a"))
		idFor := func(cents int) string {
			tell(l, start{Input: Job{Cents: cents}, Key: "cart"})
			l.wantEnd(nil, "done")
			tell(l, purge{})
			return l.ids["a"]
		}
		first := idFor(200)
		want(t, "another input has the same id", idFor(5000) == first, false)
		want(t, "the id for the same input", idFor(200), first)
	})
}
