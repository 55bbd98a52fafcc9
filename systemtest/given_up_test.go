package systemtest_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// TestOpenMayBeGivenUpAtAnyMoment ends the context of Open at random moments, also while a term is about to begin.
func TestOpenMayBeGivenUpAtAnyMoment(t *testing.T) {
	t.Parallel()
	for range 300 {
		ctx, cancel := context.WithTimeout(t.Context(), rand.N(1500*time.Microsecond))
		if in, err := sheaf.Open(ctx, small(), tallies()); err == nil {
			abort(in)
		}
		cancel()
	}
}
