//go:build slow

package workers_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// In these programs an entity can never take what an attempt has for it.

var stills = entity.NewCollection[Job, entity.Seq, string]("stills")

type still struct{ Image string }

func (s still) Apply(t *entity.Turn, _ *Job) error {
	if s.Image == "" {
		panic("no image")
	}
	entity.Append(t, stills, s.Image)
	return nil
}

func reportsStills(count, size int) renderer {
	return func(ctx context.Context, _ string, _ render) (string, error) {
		for range count {
			if err := entity.Report(ctx, still{strings.Repeat("x", size)}); err != nil {
				return "", err
			}
		}
		return "", nil
	}
}

func TestCallEndsAfterOneAttemptIfItsEntityCannotTakeTheWork(t *testing.T) {
	const jobs = 8 // so that both members own some
	large := func(context.Context, string, render) (string, error) { return strings.Repeat("x", 100_000), nil }
	for name, c := range map[string]struct {
		do     renderer
		limits entity.CallLimits
		says   string
	}{
		"a large result":          {large, entity.CallLimits{}, "cluster.limits.message"},
		"a member's large result": {large, withCards(jobs), "cluster.limits.message"},
		"a large report":          {reportsStills(1, 100_000), withCards(jobs), "cluster.limits.message"},
		"a full collection":       {reportsStills(8, 50_000), withCards(jobs), "trim or delete rows"},
		"a bug":                   {reportsStills(1, 0), withCards(jobs), "no image"},
	} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				f.adjust = func(c *backend.Config) { c.Cluster.Limits.Message = 64 << 10 }
				f.roomForRows = 1 << 20
				f.parts = []entity.Part{stills.Part(), entity.Applies[still]()}
				n := f.add(c.do, c.limits)
				f.add(nil, withCards(0))
				pass(5 * time.Second)
				must(t, submitAll(t.Context(), n.instance, jobs))
				pass(10 * time.Second)

				var failures string
				for job := range jobs {
					j, err := entity.Get[Job](t.Context(), n.instance, fmt.Sprint(job))
					must(t, err)
					want(t, "the ends of a job", j.Ends, 1)
					failures += j.Error
				}
				wantIn(t, failures, c.says)
				want(t, "attempts", n.attempts.Load(), jobs)
			})
		})
	}
}

// Reel is a saga whose only step cannot be undone.
type Reel struct {
	Saga  saga.State
	Print string
}

func TestLargeResultsOfSagasWaitAndHoldNoOtherOutcomeBack(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		const reels = 48 // the other member owns more of them than an outbox has rounds
		develop := func(_ context.Context, _ string, r *Reel) error {
			r.Print = strings.Repeat("x", 10_000)
			return nil
		}
		f.adjust = func(c *backend.Config) { c.Cluster.Limits.Message = 8 << 10 }
		f.parts = []entity.Part{saga.New(time.Hour, saga.Call("develop", develop, nil, entity.CallLimits{}))}
		n := f.add(takes(0), entity.CallLimits{})
		other := f.add(takes(0), entity.CallLimits{})
		pass(5 * time.Second)
		for i := range reels {
			must(t, entity.Tell(t.Context(), n.instance, fmt.Sprint(i), saga.Start[Reel]{}))
		}
		pass(5 * time.Second)
		wantIn(t, n.warnings(), "cluster.limits.message")

		// Each try of theirs costs an epoch, so they must not have one each.
		before := n.Status().Epoch
		pass(10 * time.Second)
		if epochs := n.Status().Epoch - before; epochs > 20 {
			t.Errorf("the idle cluster has sealed %d epochs in 10 s", epochs)
		}

		must(t, submitAll(t.Context(), n.instance, 1))
		must(t, awaitAll(t.Context(), n.instance, 1))

		must(t, other.closeWithin(time.Minute)) // now no result has to travel
		pass(time.Minute)
		for i := range reels {
			r, err := entity.Get[Reel](t.Context(), n.instance, fmt.Sprint(i))
			must(t, err)
			want(t, "the bytes of a result", len(r.Print), 10_000)
		}
	})
}
