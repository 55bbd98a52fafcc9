package backend

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// A request to a store ends at its deadline: after requestTime at most, plus timePerMiB for each MiB that it moves. A
// slower request counts as failed. Without this limit some drivers retry a failing server forever. A request of a
// backup or a restore gets its time anew for as long as its bytes move.
const (
	requestTime = 30 * time.Second
	timePerMiB  = time.Second
)

// gate admits requests until it is closed; then it cancels the requests in progress and waits for them. Without the
// gate, a request after the close would get the library's error for a closed bucket, which has the same code as a taken
// key.
type gate struct {
	closing context.Context
	end     context.CancelFunc

	mu     sync.RWMutex // keeps inside.Add from running beside inside.Wait
	inside sync.WaitGroup
}

func newGate() *gate {
	closing, end := context.WithCancel(context.Background())
	return &gate{closing: closing, end: end}
}

// request is an admitted request. Its context ends with the caller's, at the deadline, or when the gate closes.
type request struct {
	ctx      context.Context
	deadline time.Duration // see budget
	timer    *time.Timer
	leave    func() // called once, at the end
}

// enter admits a request that moves size bytes. An error means that the request was not begun.
func (g *gate) enter(ctx context.Context, deadline time.Duration, size int64) (*request, error) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.closing.Err() != nil {
		return nil, ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(untraced(ctx))
	timer := time.AfterFunc(budget(deadline, size), func() { cancel(context.DeadlineExceeded) })
	if layout.IsBulk(ctx) {
		// The system's buffers take megabytes at once, which a slow line then needs a while to send.
		ctx = driver.OnProgress(ctx, func() { timer.Reset(max(budget(deadline, size), requestTime)) })
	}
	stop := context.AfterFunc(g.closing, func() { cancel(ErrClosed) })
	g.inside.Add(1)
	return &request{ctx: ctx, deadline: deadline, timer: timer, leave: func() {
		timer.Stop()
		stop()
		cancel(nil)
		g.inside.Done()
	}}, nil
}

// allow sets a new deadline, which leaves enough time for size bytes from now on.
func (r *request) allow(size int64) { r.timer.Reset(budget(r.deadline, size)) }

// wait returns nil after d, or the reason if ctx ends or the gate closes before that.
func (g *gate) wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-g.closing.Done():
		return ErrClosed
	}
}

// explain adds the reason why the request's context ended, if err is a consequence of that.
func (r *request) explain(err error) error {
	if err == nil || r.ctx.Err() == nil || !errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%w (%v)", context.Cause(r.ctx), err) //nolint:errorlint // the cause alone is to be found in it
}

// shut closes the gate and returns when no request is in progress.
func (g *gate) shut() {
	g.mu.Lock()
	g.end()
	g.mu.Unlock()
	g.inside.Wait()
}

// budget returns the time for a request that moves size bytes and, without them, would have the given deadline. A short
// deadline grows with every MiB until it is the longest one.
func budget(deadline time.Duration, size int64) time.Duration {
	mib := min(size>>20, largest>>20)
	return min(deadline*time.Duration(mib+1), requestTime+time.Duration(mib)*timePerMiB)
}
