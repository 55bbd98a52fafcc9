//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// The calls of a [festival].
type (
	bookingCharge struct {
		entity.Returns[struct{}]
		N          uint64
		IsDeclined bool
	}
	bookingVoid struct {
		entity.Returns[struct{}]
		Charge string
	}
	bookingScreen struct {
		entity.Returns[struct{}]
		N uint64
	}
)

// acquirer is the bank of a [festival]. It loses requests and responses, and does not go back with the store.
type acquirer struct {
	w *world

	mu      sync.Mutex        // guards the fields below
	charges map[string]uint64 // the booking of each id that has been charged
	voided  map[string]bool   // by the id of the charge, which may come later
}

func newAcquirer(w *world) *acquirer {
	return &acquirer{w: w, charges: map[string]uint64{}, voided: map[string]bool{}}
}

func (a *acquirer) parts() []entity.Part {
	return []entity.Part{
		entity.Calls(a.charge, entity.CallLimits{}),
		entity.Calls(a.void, entity.CallLimits{}),
		entity.Calls(a.screen, entity.CallLimits{}),
	}
}

// serve runs a function under the lock, unless the request is lost.
func (a *acquirer) serve(ctx context.Context, do func()) error {
	const losesRequest, losesResponse, outcomes = 0, 1, 8
	outcome := a.w.draw(outcomes)
	a.w.pause(ctx, 200*time.Millisecond)
	if outcome == losesRequest {
		return errLineBroken
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	do()
	if outcome == losesResponse {
		return errLineBroken
	}
	return nil
}

func (a *acquirer) charge(ctx context.Context, id string, c bookingCharge) (none struct{}, _ error) {
	if c.IsDeclined {
		return none, entity.Final(errRefused)
	}
	return none, a.serve(ctx, func() { a.charges[id] = c.N })
}

func (a *acquirer) void(ctx context.Context, _ string, v bookingVoid) (none struct{}, _ error) {
	return none, a.serve(ctx, func() { a.voided[v.Charge] = true })
}

func (a *acquirer) screen(ctx context.Context, _ string, _ bookingScreen) (none struct{}, _ error) {
	return none, a.serve(ctx, func() { a.w.count("steps of a later release", 1) })
}

// compare returns an error unless exactly one charge stands for each of the bookings, and for no other.
func (a *acquirer) compare(paid []uint64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	var standing []uint64
	for id, booking := range a.charges {
		if !a.voided[id] {
			standing = append(standing, booking)
		}
	}
	if err := differ(standing, paid); err != nil {
		return fmt.Errorf("the charges that stand: %w", err)
	}
	return nil
}
