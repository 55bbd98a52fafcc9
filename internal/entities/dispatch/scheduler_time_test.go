package dispatch

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestClockThatIsAheadDelaysADeadlineOnlyByItsRounding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scheduler{began: time.Now()}
		for ahead, want := range map[time.Duration]time.Duration{
			-time.Second: -time.Second, time.Millisecond: time.Millisecond, time.Hour: time.Millisecond,
		} {
			if got := s.timeOf(time.Now().Add(ahead).UnixMilli()); got != want {
				t.Errorf("%v ahead: got %v, want %v", ahead, got, want)
			}
		}
	})
}
