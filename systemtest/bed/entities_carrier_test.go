//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// carrier is the service that a [Shipment] calls. It fails, hangs, loses responses and limits its
// rate. It does the work once for each id, and never goes back.
type carrier struct {
	w      *world
	limits entity.CallLimits // of its calls

	mu       sync.Mutex        // guards the fields below
	work     map[uint64]string // the id under which each shipment was carried
	troubles map[uint64]int    // by shipment
	served   time.Time         // when it last took a request
}

// errBusy asks for a pause of busyFor. A carrier returns it for requests that follow each other closely.
var errBusy = errors.New("too many requests")

const busyFor = 700 * time.Millisecond

func drawCarrierLimits(d *dice) entity.CallLimits {
	return entity.CallLimits{
		Timeout:  500 * time.Millisecond,
		Parallel: oneOf(d, 1, 3, 16),
		PerGroup: oneOf(d, 0, 1, 2),
		Rate:     oneOf[float64](d, 0, 10, 40),
	}
}

func newCarrier(w *world, limits entity.CallLimits) *carrier {
	return &carrier{w: w, limits: limits, work: map[uint64]string{}, troubles: map[uint64]int{}}
}

// trouble is what goes wrong with a try.
type trouble int

const (
	noTrouble trouble = iota
	tooBusy
	failsFirst // before the work
	failsAfter
	hangsAfter
)

// dispatcher returns the function of a release with a revision.
func (s *carrier) dispatcher(release Revised) func(context.Context, string, dispatch) (string, error) {
	return func(ctx context.Context, id string, c dispatch) (string, error) {
		if c.Revised != release {
			s.w.trace.failf("a release of revision %d makes the call %+v, with the id %s", release.Revision, c, id)
		}
		s.w.pause(ctx, 100*time.Millisecond)
		switch s.serve(id, c) {
		case tooBusy:
			return "", entity.RetryAfter(errBusy, busyFor)
		case failsFirst, failsAfter:
			return "", errSink
		case hangsAfter:
			<-ctx.Done()
			return "", ctx.Err()
		case noTrouble:
		}
		if c.Fate == declined {
			return "", entity.Final(errRefused)
		}
		return id, nil
	}
}

// serve draws the trouble of a try, and does the work unless that prevents it.
func (s *carrier) serve(id string, c dispatch) trouble {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := oneOf(s.w.chance, noTrouble, noTrouble, noTrouble, noTrouble, failsFirst, failsAfter, hangsAfter)
	switch {
	case c.Fate == recalled || c.Fate == stuckCall:
		return oneOf(s.w.chance, failsFirst, failsFirst, hangsAfter)
	case s.troubles[c.N] == 2:
		x = noTrouble
	case time.Since(s.served) < 100*time.Millisecond:
		x = tooBusy
	}
	if x != noTrouble {
		s.troubles[c.N]++
	}
	if x == tooBusy || x == failsFirst {
		return x
	}

	// A second id would carry the shipment again.
	if first, carried := s.work[c.N]; carried && first != id {
		s.w.trace.failf("shipment %d is carried twice, with the ids %s and %s", c.N, first, id)
	}
	s.work[c.N] = id
	s.served = time.Now()
	return x
}

// inquire never succeeds.
func (s *carrier) inquire(ctx context.Context, _ string, _ inquire) (bool, error) {
	s.w.pause(ctx, 2*time.Second)
	return false, errSink
}

// check returns an error unless some shipments were carried, each under an id of its own.
func (s *carrier) check(shipments []uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	byID := map[string]uint64{}
	for _, n := range shipments {
		id, carried := s.work[n]
		if !carried {
			return fmt.Errorf("shipment %d was not carried", n)
		}
		if other, taken := byID[id]; taken {
			return fmt.Errorf("the shipments %d and %d have the id %s", other, n, id)
		}
		byID[id] = n
	}
	return nil
}
