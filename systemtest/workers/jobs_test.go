//go:build slow

package workers_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// These programs have long jobs on ordinary days: with a broken member, a silence, or a restart.

func TestBrokenMemberIsNamedUntilItRecovers(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		var isMended atomic.Bool
		first := f.add(takes(time.Second), withCards(4))
		f.add(func(ctx context.Context, id string, r render) (string, error) {
			if entity.Try(ctx) > 1 {
				t.Errorf("job %s is tried again on the broken member", r.Job)
			}
			if !isMended.Load() {
				return "", errors.New("no space left on device")
			}
			return takes(time.Second)(ctx, id, r)
		}, withCards(4))
		jobs := 0
		submitFor := func(d time.Duration) {
			for began := time.Now(); time.Since(began) < d; pass(700 * time.Millisecond) {
				must(t, entity.Tell(t.Context(), first.instance, fmt.Sprint(jobs), submit{Calls: 1}))
				jobs++
			}
		}

		submitFor(time.Minute)
		wantIn(t, first.warnings(), `fail on the members ["n1"]`)
		want(t, "it gets few jobs", f.nodes[1].attempts.Load() < int64(jobs/5), true)
		isMended.Store(true)
		submitFor(70 * time.Second)
		must(t, awaitAll(t.Context(), first.instance, jobs))
		want(t, "warnings", first.warnings(), "")
	})
}

func TestOutageOfAServiceBlamesNoMember(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		down := func(context.Context, string, render) (string, error) { return "", errors.New("503") }
		first := f.add(down, withCards(4))
		f.add(down, withCards(4))
		must(t, submitAll(t.Context(), first.instance, 40))
		pass(time.Minute)
		wantIn(t, first.warnings(), "503")
		want(t, "a member is named", strings.Contains(first.warnings(), "fail on the members"), false)
	})
}

func TestOnlyASilenceBeyondTheGraceRepeatsAJob(t *testing.T) {
	for away, attempts := range map[time.Duration]string{workers.Grace / 2: "[0 0 1 0]", 2 * workers.Grace: "[0 0 1 1]"} {
		t.Run(away.String(), func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				f.addTrio(takes(time.Minute))
				first := f.nodes[0]
				must(t, submitAll(t.Context(), first.instance, 1))
				pass(time.Second)
				f.add(takes(time.Minute), withCards(1))

				heal := f.net.Isolate("n2")
				for len(first.Status().Members) == len(f.nodes) {
					pass(100 * time.Millisecond)
				}
				pass(away)
				heal()
				must(t, awaitAll(t.Context(), first.instance, 1))
				want(t, "attempts", f.attempts(), attempts)
			})
		})
	}
}

func TestAbortWaitsForAnEarlierAttemptOnlyAfterACrash(t *testing.T) {
	limits := entity.CallLimits{Timeout: 10 * time.Minute}
	for name, c := range map[string]struct {
		end   func(*testing.T, *node)
		waits bool
	}{
		"close": {func(t *testing.T, n *node) { must(t, n.closeWithin(time.Minute)) }, false},
		"crash": {func(_ *testing.T, n *node) { n.crash() }, true},
	} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				f.parts = partsWith(1)
				first, second := f.add(takes(time.Hour), limits), f.add(takes(time.Hour), limits)
				ended := make(chan error, 1)
				go func() {
					once := sheaf.Once{ID: "a", Keep: time.Hour}
					ended <- entity.TellOnce(t.Context(), second.instance, once, "0", submitStep{})
				}()
				pass(time.Second)
				c.end(t, first)
				pass(15 * time.Second)

				must(t, entity.Tell(t.Context(), second.instance, "0", abort{}))
				pass(5 * time.Second)
				want(t, "the abort waits", len(ended) == 0, c.waits)
				wantIn(t, <-ended, "stopped")
			})
		})
	}
}

// besideABusyMember returns once job 0 has failed on a member that is known to fail, while the only other one has
// a job of an hour.
func (f *farm) besideABusyMember(giveUpAfter time.Duration, isMended *atomic.Bool) *node {
	t, limits := f.t, withCards(1)
	limits.GiveUpAfter = giveUpAfter
	first := f.add(func(ctx context.Context, id string, r render) (string, error) {
		if r.Job == "long" {
			return takes(50*time.Minute)(ctx, id, r)
		}
		return takes(time.Second)(ctx, id, r)
	}, limits)
	limits.PerMember = new(4)
	f.add(func(context.Context, string, render) (string, error) {
		if !isMended.Load() {
			return "", errors.New("no space left on device")
		}
		return "", nil
	}, limits)
	for round := range 8 {
		for _, job := range []string{"a", "b"} {
			must(t, entity.Tell(t.Context(), first.instance, fmt.Sprint(job, round), submit{Calls: 1}))
		}
		pass(10 * time.Second)
	}
	must(t, entity.Tell(t.Context(), first.instance, "long", submit{Calls: 1}))
	pass(30 * time.Second)
	must(t, submitAll(t.Context(), first.instance, 1))
	pass(300 * time.Millisecond)
	wantIn(t, first.warnings(), `fail on the members ["n1"]`, `"Job/0"`)
	return first
}

func TestRetryFindsThatAMemberHasRecovered(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		var isMended atomic.Bool
		first := f.besideABusyMember(0, &isMended)
		isMended.Store(true)
		must(t, awaitAll(t.Context(), first.instance, 1))
	})
}

func TestCallThatAvoidsAMemberIsGivenUpInTime(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		first := f.besideABusyMember(time.Minute, new(atomic.Bool))
		pass(65 * time.Second)
		job, err := entity.Get[Job](t.Context(), first.instance, "0")
		must(t, err)
		wantIn(t, job.Error, "gave up")
	})
}

// Only the new version knows the report, so its member must not make the call again and again.
func TestMemberWhoseReportsAreUnknownLendsNoMore(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		old := f.add(takes(2*time.Minute), lendingCards(1))
		must(t, entity.Tell(t.Context(), old.instance, "long", submit{Calls: 1}))
		f.version++
		f.parts = []entity.Part{frames.Part(), entity.Applies[frame]()}
		fresh, open := f.prepare(film, lendingCards(1))
		opened, closed := make(chan error, 1), make(chan error, 1)
		go func() { opened <- open() }()
		pass(5 * time.Second)
		go func() { closed <- old.closeWithin(10 * time.Minute) }()
		pass(5 * time.Second)

		must(t, submitAll(t.Context(), old.instance, 1))
		must(t, <-closed)
		must(t, <-opened)
		must(t, awaitAll(t.Context(), fresh.instance, 1))
		want(t, "attempts", f.attempts(), "[1 2]")
	})
}
