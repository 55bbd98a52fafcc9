//go:build slow

package workers_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type kinds struct {
	Job  *Job
	Reel *Reel
}

// Job counts the ends of its calls.
type Job struct {
	Ends  int
	Error string
}

type (
	submit struct {
		Calls int
		Input string
	}
	submitStep struct{ Stays bool }
	render     struct{ Job, Input string }
)

func (s submit) Apply(t *entity.Turn, _ *Job) error {
	for range s.Calls {
		entity.Call(t, render{t.ID(), s.Input})
	}
	return nil
}

func (s submitStep) Apply(t *entity.Turn, _ *Job) error {
	call := entity.CallStep(t, render{Job: t.ID()})
	if s.Stays {
		_, err := call.Stays().Wait()
		return err
	}
	_, err := call.Undo(nil).Wait()
	return err
}

func (render) Done(_ *entity.Turn, j *Job, _ string, err error) {
	j.Ends++
	if err != nil {
		j.Error = err.Error()
	}
}

type (
	instance = entity.Instance[kinds]
	renderer = func(ctx context.Context, callID string, r render) (string, error)
)

func newApp(
	do renderer, limits entity.CallLimits, more ...entity.Part,
) sheaf.App[string, entity.Event, entity.State[kinds]] {
	parts := []entity.Part{entity.Applies[submit](), entity.Applies[submitStep](), entity.Calls(do, limits)}
	return entity.NewApp[kinds]("farm", append(parts, more...)...)
}

func withCards(cards int) entity.CallLimits {
	limits := entity.CallLimits{Timeout: time.Hour, PerMember: new(cards)}
	return limits
}

// lendingCards are also used by a coordinator of another version.
func lendingCards(cards int) entity.CallLimits {
	limits := withCards(cards)
	limits.AcrossVersions = true
	return limits
}

func takes(d time.Duration) renderer {
	return func(ctx context.Context, _ string, _ render) (string, error) {
		select {
		case <-time.After(d):
			return "", nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// submitAll gives the jobs from 0 on one call each.
func submitAll(ctx context.Context, in *instance, jobs int) error {
	var all []entity.Event
	for i := range jobs {
		all = append(all, entity.Telling(fmt.Sprint(i), submit{Calls: 1}))
	}
	for _, o := range sheaf.AskAll[sheaf.Ignored](ctx, in, sheaf.Once{}, all) {
		if o.Err != nil {
			return o.Err
		}
	}
	return nil
}

// awaitAll returns nil once those jobs have ended, each once and with a result.
func awaitAll(ctx context.Context, in *instance, jobs int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	var all sync.WaitGroup
	errs := make([]error, jobs)
	for i := range jobs {
		all.Go(func() {
			j, err := entity.Await(ctx, in, fmt.Sprint(i), func(j *Job) bool { return j.Ends > 0 })
			if err == nil && j != (Job{Ends: 1}) {
				err = fmt.Errorf("job %d is %+v", i, j)
			}
			errs[i] = err
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[T comparable](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %v, want %v", what, got, wanted)
	}
}

func wantIn(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("got %v, want %q in it", got, part)
		}
	}
}
