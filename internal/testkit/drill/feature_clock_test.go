package drill_test

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// checkClock checks the schedule, its history, and the child sagas.
func checkClock(got drill.States, events int64) error {
	for i := int64(drill.SagaEvery); i <= events; i += drill.SagaEvery {
		if status := got.Tours[drill.TripOf(i)]; status != "done" {
			return fmt.Errorf("tour %d is %q, want done", i, status)
		}
	}
	planned := int64(got.Clock.Last.Sub(got.Clock.First)/drill.ClockEvery) + 1
	if got.Clock.Counted != planned || got.Clock.Lines != drill.HistoryLines {
		return fmt.Errorf("got the clock %+v, want %d planned times and a full history", got.Clock, planned)
	}
	return nil
}

func (c *cluster) compareClock(got drill.States, _ int64) {
	c.wantCrossings("planned times", got.Clock.Counted, got.Clock.Crossings)
}
