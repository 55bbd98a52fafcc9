package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	// Job is held by the command work, and the command review queues behind that.
	Job struct{ Job drill.Job }

	// Depot is asked by the Job with its id.
	Depot struct{ Claims int }

	// Nap is a saga that sleeps between two calls, and skips a step.
	Nap struct {
		Saga saga.State
		Nap  drill.Nap
	}

	work   struct{ I int64 }
	review struct{}
	claim  struct{ I int64 }

	// poll is a call that fails until its time has come. The Job and the Depot each make one.
	poll struct {
		I    int64
		Name string
		Due  int64 // in milliseconds since 1970
	}
	order poll
	ship  poll
)

func partsOfJobs() []entity.Part {
	return []entity.Part{
		entity.Applies[work](),
		entity.Applies[review](),
		entity.Answers[claim](),
		entity.Calls(tryPoll[order], entity.CallLimits{}),
		entity.Calls(tryPoll[ship], entity.CallLimits{}),
		saga.New(time.Hour,
			saga.Call("lie_down", lieDown, nil, entity.CallLimits{}),
			saga.Sleep("sleep", func(Nap) time.Duration { return drill.NapTime }),
			saga.If(func(Nap) bool { return false }, saga.Sleep("doze", func(Nap) time.Duration { return time.Hour })),
			saga.Call("get_up", getUp, nil, entity.CallLimits{})),
	}
}

// useJobs is a part of the turn of event i.
func useJobs(t *entity.Turn, i int64) {
	if i%drill.JobEvery == 0 {
		entity.Send(t, drill.TripOf(i), work{i})
		entity.Send(t, drill.TripOf(i), review{})
		entity.Send(t, drill.TripOf(i), saga.Start[Nap]{})
	}
}

// Apply has three rounds, so that the upgrade meets commands in each kind of step.
func (c work) Apply(t *entity.Turn, j *Job) error {
	j.Job.BegunBy = entity.Remember(t, release)
	ordered, err := entity.CallStep(t, order{c.I, "order", t.Now().Add(callTime / 2).UnixMilli()}).Undo(nil).Wait()
	if err != nil {
		return err
	}
	if err := t.Sleep(time.Second); err != nil {
		return err
	}
	claims, err := entity.AskStep(t, t.ID(), claim(c)).Undo(nil).Wait()
	j.Job.Log += fmt.Sprintf("order %d, claim %d", ordered, claims)
	j.Job.EndedBy = release
	return err
}

func (c claim) Answer(t *entity.Turn, d *Depot) (int, error) {
	_, err := entity.CallStep(t, ship{c.I, "ship", t.Now().Add(callTime / 2).UnixMilli()}).Undo(nil).Wait()
	d.Claims++
	return d.Claims, err
}

func (review) Apply(_ *entity.Turn, j *Job) error {
	j.Job.Log += ", review"
	return nil
}

func (order) Done(*entity.Turn, *Job, int64, error)  {}
func (ship) Done(*entity.Turn, *Depot, int64, error) {}

func tryPoll[Q order | ship | hire | unhire | cancel](_ context.Context, id string, request Q) (int64, error) {
	p := poll(request)
	if err := appendTo(drill.Polls, fmt.Appendln(nil, drill.PollOf(p.I, p.Name), release, id)); err != nil {
		return 0, err
	}
	if !p.isDue() {
		return 0, entity.RetryAfter(errors.New("not yet"), time.Second)
	}
	return p.I, nil
}

func (p poll) isDue() bool {
	if call := drill.PollOf(p.I, p.Name); call == drill.LastingPoll() || call == drill.LastingUndo() {
		_, err := os.Stat(filepath.Join(*folder, drill.EndFile))
		return err == nil
	}
	return time.Now().UnixMilli() >= p.Due
}

func lieDown(_ context.Context, _ string, x *Nap) error {
	x.Nap.Began = time.Now()
	x.Nap.BegunBy = release
	return nil
}

func getUp(_ context.Context, _ string, x *Nap) error {
	x.Nap.Slept = time.Since(x.Nap.Began)
	x.Nap.EndedBy = release
	return nil
}

func summarizeJobs(all *drill.States, key string, s state) {
	if j := s.Of.Job; j != nil {
		all.Jobs[entity.ID(key)] = j.Job
	}
	if d := s.Of.Depot; d != nil {
		all.Claims += d.Claims
	}
	if x := s.Of.Nap; x != nil {
		nap := x.Nap
		nap.Statuses = statusesOf(x.Saga)
		all.Naps[entity.ID(key)] = nap
	}
}
