//go:build slow

package systemtest_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// The other app's time moves without a message, after the reader has named its cut and before it has sealed that epoch.
func TestTimeOfAFeedThatComesDuringASealGetsItsOwnEpoch(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		began := time.Now().Add(-time.Hour)
		timeOf := func(e event) time.Time { return began.Add(time.Duration(e.Add) * time.Minute) }
		feeder, reader := feeding(), tallies()
		feeder.TimeOf, reader.TimeOf = timeOf, timeOf
		feeder.Update = func(turn *sheaf.Turn, _ *int64, e event) error {
			if e.Add == 1 {
				passedOn().Emit(turn, e)
			}
			return nil
		}
		u := upstream{store: newStore(t)}
		first, second := u.open(small(), feeder), s.open(small(), reader)
		valueOf(u.tryFollow(second, passedOn().From(first)))(t)
		till := valueOf(first.Resumable(t.Context(), "till"))(t)
		quiet(time.Second)

		seal := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: layout.Ledger + "*", Hold: true, Times: 1})
		valueOf(0, till.Send(t.Context(), 1, event{Key: "k", Add: 1}))(t)
		<-seal.Arrived()
		valueOf(0, till.Send(t.Context(), 2, event{Key: "k", Add: 2}))(t)
		quiet(time.Second)
		seal.Release()
		want := timeOf(event{Add: 2})
		eventually(t, "the time of the other app", func() bool { return second.Status().Time.Sealed.Equal(want) }, func() any { return second.Status().Time })
		closeAll(t, second)
		closeAll(t, first)
	})
}
