// Package backoff gives the pauses between the tries of an operation that keeps failing.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff is a series of pauses. They double from First to Most, and each is shorter by a random part of up to a half, so that
// processes that failed together do not try again together. One goroutine at a time uses it.
type Backoff struct {
	First, Most time.Duration
	Random      func() float64 // returns a number in [0, 1); nil: [rand.Float64]

	last time.Duration // the pause before, without its random part; 0 at the beginning
}

// ForIO returns the pauses between the tries of a step that needs the store, a sink or another instance.
func ForIO() *Backoff { return &Backoff{First: 20 * time.Millisecond, Most: 2 * time.Second} }

// Limit is the longest that the next pause can be.
func (b *Backoff) Limit() time.Duration { return min(max(b.First, 2*b.last), b.Most) }

// Next returns the next pause.
func (b *Backoff) Next() time.Duration {
	random := b.Random
	if random == nil {
		random = rand.Float64
	}
	b.last = b.Limit()
	return b.last - time.Duration(random()*float64(b.last)/2)
}

// Reset begins the series again, after a success.
func (b *Backoff) Reset() { b.last = 0 }

// Wait makes the next pause. If ctx ends first, it returns the context's error.
func (b *Backoff) Wait(ctx context.Context) error { return Pause(ctx, b.Next()) }

// Pause waits for a time. If ctx ends first, it returns the context's error.
func Pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Retry calls try until it succeeds, with the pauses of [ForIO]. If ctx ends first, or final says that an error will stay, it returns the last error.
func Retry[T any](ctx context.Context, final func(error) bool, try func() (T, error)) (T, error) {
	for pauses := ForIO(); ; {
		if v, err := try(); err == nil || final(err) || pauses.Wait(ctx) != nil {
			return v, err
		}
	}
}
