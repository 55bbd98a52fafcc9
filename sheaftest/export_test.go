package sheaftest

import (
	"math/rand/v2"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// CheckLaws is Laws, but returns the error.
func CheckLaws[K sheaf.Key, E, S any](t *testing.T, app sheaf.App[K, E, S], gen func(*rand.Rand) E, opts ...Option) error {
	return checkLaws(t, app, gen, opts...)
}

// CheckSimulation is Simulate, but returns the counts and the error.
func CheckSimulation[K sheaf.Key, E, S any](t *testing.T, app sheaf.App[K, E, S], events []E, opts ...Option) (runs, crashes, panics, faults, results int, err error) {
	did, err := checkSimulation(t, app, events, opts...)
	return did.runs, did.crashes, did.panics, did.faults, did.results, err
}

// CheckSource is Source, but returns the error.
func CheckSource[E any](t *testing.T, source sheaf.Source[E], n int) error {
	return checkSource(t.Context(), source, n)
}

// CheckStates returns the error with which States fails the test.
func (c *Cluster[K, E, S]) CheckStates() error {
	_, err := c.states()
	return err
}
