//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// TestOpenMayBeGivenUpAtAnyMoment ends the context of Open during and after each of its requests to the store, also while a term is about to
// begin. Open returns the error of the context, and the store opens again with what it had.
func TestOpenMayBeGivenUpAtAnyMoment(t *testing.T) {
	t.Parallel()
	const request = 10 * time.Millisecond
	for _, sealed := range []int64{0, 1} {
		opened := false
		for limit := time.Duration(0); !opened && !t.Failed(); limit += request / 2 {
			bubble(t, func(t *testing.T, s *store) {
				if sealed > 0 {
					in := s.open(small(), tallies())
					sealsOneMore(t, in, sealed)
					s.crash(in)
				}
				err := openWithin(t, s, limit, request)
				switch opened = err == nil; {
				case opened && limit < request:
					t.Errorf("Open within %v succeeds, although each request takes %v", limit, request)
				case !opened && !errors.Is(err, context.DeadlineExceeded):
					t.Errorf("Open within %v: %v, want the error of its context", limit, err)
				}
				sealsOneMore(t, s.open(small(), tallies()), sealed+1)
			})
		}
	}
}

// openWithin opens an instance on a store whose requests take some time, and aborts it.
func openWithin(t *testing.T, s *store, limit, request time.Duration) error {
	slow := backendtest.NewFaults(s.objects, 1)
	slow.Add(backendtest.Rule{Delay: request})
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	in, err := sheaf.Open(storehook.With(ctx, func(backend.Objects) backend.Objects { return slow }), small(), tallies())
	if err == nil {
		abort(in)
	}
	return err
}
