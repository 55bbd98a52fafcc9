package follow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/mirror"
)

// This file is the side of the queries.

// usualTimeout is that of a query whose context has no deadline.
const usualTimeout = 30 * time.Second

// Reading is one use of a snapshot.
type Reading struct {
	MaxAge time.Duration // the snapshot has all that was acknowledged so long before
	// Read gets the context that bounds the snapshot.
	Read func(context.Context, mirror.Snapshot) error
	// MayRepeat lets Read be called again after it has met damage. Otherwise it is called once at most.
	MayRepeat bool
}

// Read waits for the mirror, and does a reading.
func (f *Follower) Read(ctx context.Context, r Reading) error {
	ctx, cancel := f.bound(ctx)
	defer cancel()

	if err := f.catchUp(ctx, r.MaxAge); err != nil {
		return err
	}
	for {
		isOver, err := f.tryRead(ctx, &r)
		if isOver {
			return explainEnd(ctx, err)
		}

		// A long pass runs, or the mirror is being built again.
		if err := f.await(ctx, ask{rec: f.of.Newest()}); err != nil {
			return err
		}
	}
}

// bound returns a context with a deadline, which also ends with the mirror.
func (f *Follower) bound(ctx context.Context) (_ context.Context, cancel func()) {
	ctx, end := context.WithCancelCause(ctx)
	stop := context.AfterFunc(f.life, func() { end(context.Cause(f.life)) })
	endTimer := func() {}
	if _, has := ctx.Deadline(); !has {
		ctx, endTimer = context.WithTimeout(ctx, usualTimeout)
	}
	return ctx, func() {
		stop()
		endTimer()
		end(nil)
	}
}

// explainEnd adds why a context has ended, for which each driver has words of its own.
func explainEnd(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// catchUp returns when the mirror has all that was acknowledged some time before the call.
func (f *Follower) catchUp(ctx context.Context, maxAge time.Duration) error {
	if f.IsClosed() {
		return context.Cause(f.life)
	}
	began := time.Now()
	if at := f.current.Load(); at != nil && began.Sub(*at) < maxAge {
		return nil
	}

	if err := f.of.Seal(ctx); err != nil {
		return err
	}
	rec, err := f.of.Prove(ctx)
	if err != nil {
		return err
	}
	if now := f.shown.Load(); now == nil || now.rec.Seq < rec.Seq {
		if err := f.await(ctx, ask{rec: rec}); err != nil {
			return err
		}
	}

	// A slower query may replace this by an earlier time, which costs only a proof.
	f.current.Store(&began)
	return nil
}

// tryRead reports false if a later try may succeed.
func (f *Follower) tryRead(ctx context.Context, r *Reading) (isOver bool, _ error) {
	resets := f.resets.Load()
	now := f.shown.Load()
	if now == nil {
		return false, nil
	}

	var wasCalled bool
	err := f.mirror.Read(ctx, now.Reached, func(s mirror.Snapshot) error {
		wasCalled = true
		return r.Read(ctx, s)
	})
	if f.engine.Judge(err) == mirror.Damaged {
		f.tell(ctx, ask{rec: f.of.Newest(), damage: now})
		isOver = wasCalled && !r.MayRepeat
		r.MayRepeat = false // a disk that spoils each new file is no reason to wait
		return isOver, fmt.Errorf("the mirror is damaged, and is being built again: %w", err)
	}
	isBehind := errors.Is(err, mirror.ErrBehind) || err != nil && f.resets.Load() != resets
	return wasCalled || !isBehind, err
}

// tell returns when the writer has taken a request.
func (f *Follower) tell(ctx context.Context, a ask) (done <-chan error) {
	a.done = make(chan error, 1)
	select {
	case f.asks <- a:
	case <-ctx.Done():
	case <-f.life.Done():
	}
	return a.done
}

// await returns the outcome of a pass that begins after the call.
func (f *Follower) await(ctx context.Context, a ask) error {
	select {
	case err := <-f.tell(ctx, a):
		if f.IsClosed() {
			return context.Cause(f.life)
		}
		return err
	case <-f.life.Done():
		return context.Cause(f.life)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", mirror.ErrBehind, context.Cause(ctx))
	}
}

// Query implements [inside.Mirror].
func (f *Follower) Query(ctx context.Context, text string, to inside.Results) error {
	ask := func(ctx context.Context, s mirror.Snapshot) error { return f.mirror.Ask(ctx, s.Tx, text, to) }
	return f.Read(ctx, Reading{Read: ask})
}
