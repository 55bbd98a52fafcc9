package dispatch

import (
	"context"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// finishAttempts names the problem of a member whose Close waits.
const finishAttempts = "finish the attempts of calls before Close"

// Drain implements [inside.Worker]. A coordinator goes on handing tries to the others meanwhile.
func (d *Dispatcher) Drain(ctx context.Context) {
	if deadline, has := ctx.Deadline(); has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, workers.Patience(time.Until(deadline)))
		defer cancel()
	}
	emptied := d.worker.leave()
	defer d.env.Report(api.ProblemCall, finishAttempts, nil)
	for waited := false; ctx.Err() == nil && d.ctx.Err() == nil; waited = true {
		left, why := d.worker.awaited(ctx)
		if why == nil {
			return
		}
		if waited { // a short wait is no problem
			d.env.Report(api.ProblemCall, finishAttempts, why)
		}
		select {
		case <-time.After(min(left, time.Second)):
		case <-emptied:
		case <-ctx.Done():
		case <-d.ctx.Done():
		}
	}
}

// HasAttempts implements [inside.Worker].
func (d *Dispatcher) HasAttempts() (has, drains bool) {
	if !isClosed(d.started) || d.ctx.Err() != nil {
		return false, false
	}
	w := d.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	has = len(w.jobs) > 0
	return has, has && w.emptied != nil
}

// leave takes no further task. It returns a channel that is closed at the end of the last job.
func (w *worker) leave() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.carryOut(w.desk.Leave())
	w.env.callCourier()
	if w.emptied == nil {
		w.emptied = make(chan struct{})
	}
	return w.emptied
}

// awaited says for how long at most Close still waits, and for what; nil if for nothing.
func (w *worker) awaited(patience context.Context) (left time.Duration, why error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	j, left := w.desk.Longest(w.env.clock())
	if j == nil {
		return 0, nil
	}
	if deadline, has := patience.Deadline(); has {
		left = min(left, time.Until(deadline))
	}
	what := fmt.Sprintf("call %s (%s) of entity %.200q", idOfCall(j.Task.Call, j.Task.SeenAs), j.Task.Type, j.Task.Key)
	if !j.Runs() {
		what = "the commit of the outcome of " + what
	}
	if others := len(w.jobs) - 1; others > 0 {
		what += fmt.Sprintf(", and for %d more", others)
	}
	return left, fmt.Errorf("it waits up to %v for %s", left.Round(time.Second), what)
}

func (w *worker) cancelAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, j := range w.jobs {
		j.cancel()
	}
}

// running returns any attempt whose function has not returned; nil if there is none.
func (w *worker) running() *Attempt {
	w.mu.Lock()
	defer w.mu.Unlock()
	for j := range w.desk.Jobs() {
		if j.Runs() {
			return &Attempt{Key: j.Task.Key, Call: j.Task.Call, SeenAs: j.Task.SeenAs}
		}
	}
	return nil
}

func (w *worker) isHeard() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.desk.IsHeard()
}
