package saga_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

func TestSignalWithAKeyReachesOnlyItsSaga(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(wait("go"))
		l.send(toJob(signal{Step: "go", Key: "first"})) // repeated after that saga was removed
		pass(time.Second)
		tell(l, start{Key: "second", Input: Job{Cents: 5}})
		pass(time.Second)
		l.wantSteps("running")
		l.wantProblem(`did not start with the key "first"`)
		wantIs(t, try(l, signal{Step: "go", Key: "first"}), entity.ErrNotFound)
		wantIs(t, try(l, cancel{Key: "first"}), entity.ErrNotFound)
		tell(l, start{Key: "second", Input: Job{Cents: 5}})
		wantIs(t, try(l, start{Key: "third", Input: Job{Cents: 5}}), sheaf.ErrIDReused)

		same := entity.MigrateFrom[Job](0, func(j Job) Job { return j })
		must(t, l.tryOpen(version(1, newWallet(append(jobParts(wait("go")), same)...))))
		tell(l, signal{Step: "go", Fields: []string{}, Key: "second"})
		l.wantEnd(nil, "done")
	})
}

func TestEarlySignalWithAKeyWaitsForItsSaga(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		l.open(wait("go"))
		l.send(toJob(signal{Step: "go", Key: "own"}))
		pass(time.Second)
		tell(l, start{Key: "own"})
		l.wantEnd(nil, "done")
	})
}

func TestStrictSignalIsRefusedIfItHasNoEffect(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(wait("go"), wait("end"))
		tell(l, start{})
		tell(l, signal{Step: "go", Set: Job{Cents: 100}, Strict: true})
		tell(l, signal{Step: "go", Set: Job{Cents: 20}})
		wantIs(t, try(l, signal{Step: "go", Set: Job{Cents: 20}, Strict: true}), saga.ErrTooLate)

		must(t, l.tryOpen(version(1, jobs(wait("go"), wait("new"), wait("end")))))
		wantText(t, try(l, signal{Step: "new", Strict: true}), "began without that step")
		tell(l, signal{Step: "end", Fields: []string{}})
		want(t, "the cents", l.wantEnd(nil, "done done").Cents, 100)
	})
}

func TestSignalWinsWithThePresentValue(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		propose := func(j *Job) { j.Cents, j.Note, j.City, j.Room = 9, "late", "Rome", "7" }
		steps := []saga.Step[Job]{l.setting("a", propose), saga.Wait[Job]("go", time.Hour, "Cents", "Note", "Booking")}
		l.set("a", slow)
		l.open(steps...)
		input := Job{Cents: 3, Note: "own", Booking: Booking{City: "Oslo"}}
		tell(l, start{Input: input})
		tell(l, annotate{"meanwhile"})
		tell(l, signal{Step: "go", Set: input})
		l.open(steps...)
		j := l.wantEnd(nil, "done done")
		want(t, "the fields", fmt.Sprintln(j.Cents, j.Note, j.City, j.Room, j.Saga.Private.Confirmed), "3 own Oslo 7 []\n")
	})
}
