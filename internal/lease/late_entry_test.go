package lease_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/lease"
)

// A newcomer outwaits a holder that has crashed, but its create fails. That request arrives during its next try.
func TestNewcomerIsNotTurnedAwayByItsOwnLateEntry(t *testing.T) {
	inBucket(t, func(t *testing.T, _ *bucket, start func(lease.Config) *process) {
		start(lease.Config{}).take().Drop()
		newcomer := start(lease.Config{})
		var late func()
		newcomer.setFault(func(op string, arrive func()) error {
			if op == opCreate {
				late = arrive
				return backend.ErrUnknown
			}
			arrive()
			return nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), lease.Wait+time.Second)
		defer cancel()
		if _, err := newcomer.Take(ctx, lease.Try{}); err == nil || late == nil {
			t.Fatalf("the first try has not failed at its create: %v", err)
		}

		newcomer.setFault(nil)
		time.AfterFunc(time.Second, late)
		if held := newcomer.take(); !held.HasOusted {
			t.Error("the newcomer has forgotten that requests of the silent holder may still arrive")
		}
	})
}

// The holder closes while it answers a call, and never learns that it has created the next entry.
func TestReleaseClosesTheEntryWhoseAnswerWasLost(t *testing.T) {
	inBucket(t, func(t *testing.T, _ *bucket, start func(lease.Config) *process) {
		holder := start(lease.Config{})
		held := holder.take()
		holder.setFault(func(op string, arrive func()) error {
			if arrive(); op == opList {
				return backend.ErrUnknown
			}
			return nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), lease.LookEvery+100*time.Millisecond)
		defer cancel()
		_ = start(lease.Config{}).Probe(ctx, lease.Try{}) // it only leaves its call

		holder.setFault(nil)
		held.Release(t.Context(), true)
		began := time.Now()
		if next := start(lease.Config{}).take(); !next.FollowsComplete || time.Since(began) > time.Second {
			t.Errorf("the next one has waited for %v; complete: %t", time.Since(began), next.FollowsComplete)
		}
	})
}
