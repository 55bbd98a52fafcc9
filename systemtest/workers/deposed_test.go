//go:build slow

package workers_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

type (
	beginRender struct{}
	awaitRender struct{}
)

func (beginRender) Apply(t *entity.Turn, _ *Job) error {
	entity.Send(t, t.ID(), awaitRender{})
	return nil
}

func (awaitRender) Apply(t *entity.Turn, j *Job) error {
	result, err := entity.CallStep(t, render{Job: t.ID()}).Undo(nil).Wait()
	render{}.Done(t, j, result, err)
	return nil
}

// The first coordinator gives the steps up just after it was cut off. When it can say so, its successor
// has attempts under way, which a compensation would overtake.
func TestDeposedCoordinatorGivesNoStepUp(t *testing.T) {
	const jobs = 8
	failsLate := func(context.Context, string, render) (string, error) {
		pass(6 * time.Second)
		return "", errors.New("the service is down")
	}
	for name, perMember := range map[string]*int{"on the coordinator": nil, "on any member": new(jobs)} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				limits := entity.CallLimits{Timeout: time.Minute, GiveUpAfter: 5 * time.Second, PerMember: perMember}
				f.parts = []entity.Part{entity.Applies[beginRender](), entity.Applies[awaitRender]()}
				first := f.add(failsLate, limits)
				for job := range jobs {
					must(t, entity.Tell(t.Context(), first.instance, fmt.Sprint(job), beginRender{}))
				}
				calledBy := time.Now()
				second := f.add(takes(30*time.Second), limits)
				third := f.add(takes(30*time.Second), limits)

				pass(5500*time.Millisecond - time.Since(calledBy))
				heal := f.net.Isolate("n0")
				pass(10*time.Second + workers.Grace)
				want(t, "attempts of the new term", second.attempts.Load()+third.attempts.Load(), jobs)
				heal()

				must(t, awaitAll(t.Context(), second.instance, jobs))
			})
		})
	}
}
