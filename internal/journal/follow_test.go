package journal

import (
	"testing"
	"time"
)

// play lets messages come for ten seconds, each some time after the one before. With closedLoop that
// time counts from the epoch of the one before. It returns the messages, those that have waited, and
// the epochs.
func play(gap time.Duration, closedLoop bool) (messages, waited, epochs int) {
	var s sharing
	var endsAt time.Time // of the wait that is under way
	now := time.Unix(1, 0)
	for end := now.Add(10 * time.Second); now.Before(end); now = now.Add(gap) {
		if !endsAt.IsZero() && !now.Before(endsAt) {
			s.end(endsAt)
			endsAt = time.Time{}
		}
		messages++
		if !s.join(now) {
			epochs++
			continue
		}

		waited++
		if endsAt.IsZero() {
			epochs++
			endsAt = now.Add(followAfter)
		}
		if closedLoop {
			now = endsAt
		}
	}
	return messages, waited, epochs
}

func TestSteadyMessagesShareTheirEpochs(t *testing.T) {
	for _, rate := range []time.Duration{30, 40, 50, 100, 200, 10_000} {
		if _, _, epochs := play(time.Second/rate, false); epochs > 250+mostAfterQuiet {
			t.Errorf("%d messages a second took %d epochs in ten seconds", rate, epochs)
		}
	}
}

func TestLoneMessagesDoNotWait(t *testing.T) {
	if messages, waited, _ := play(followAfter, false); waited > 0 {
		t.Errorf("%d of %d have waited", waited, messages)
	}
}

func TestProgramThatAwaitsEachMessageSeldomWaits(t *testing.T) {
	if messages, waited, _ := play(3*time.Millisecond, true); waited*100 > messages {
		t.Errorf("%d of %d have waited", waited, messages)
	}
}
