package main

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// totals are sums over all entities.
type totals struct{ endpoints, delivered, pending, refused int }

func (t totals) String() string {
	return fmt.Sprintf("%d endpoints, %d delivered, %d pending, %d refused",
		t.endpoints, t.delivered, t.pending, t.refused)
}

func totalsOf(states iter.Seq2[string, entity.State[kinds]]) totals {
	var t totals
	for _, s := range states {
		if s.Of.Customer != nil {
			t.refused += s.Of.Customer.Refused
		}
		if s.Of.Endpoint != nil {
			t.endpoints++
			t.delivered += s.Of.Endpoint.Delivered
			t.pending += len(s.Of.Endpoint.Calls)
		}
	}
	return t
}

// await returns the sealed totals, once a condition holds for them.
func await(ctx context.Context, all *entity.View[kinds], holds func(totals) bool) (totals, error) {
	for {
		t := totalsOf(all.Snapshot().All())
		if holds(t) {
			return t, nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return t, fmt.Errorf("still %s: %w", t, ctx.Err())
		}
	}
}

// taken counts the answers 200.
func taken(arrivals []arrival) int {
	n := 0
	for _, a := range arrivals {
		n += a.taken
	}
	return n
}
