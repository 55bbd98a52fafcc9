//go:build slow

package outages_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// A machine runs with its clock four minutes fast, and is restarted with the right time.
func TestTimeReturnsToTheClockWithoutGoingBack(t *testing.T) {
	t.Parallel()
	state := backend.Local(t.TempDir())
	state.VnodeCapacity = 1
	app := sheaf.App[string, string, int]{
		Name: "clock", KeyOf: func(key string) string { return key },
		Update: func(t *sheaf.Turn, turns *int, _ string) error {
			*turns++
			sheaf.Answer(t, t.Now())
			return nil
		},
	}

	// Each life has a virtual clock of its own.
	var last time.Time
	live := func(clock, lasts time.Duration) (ahead time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			sleep(clock)
			in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, app)
			must(t, err)
			for began := time.Now(); time.Since(began) <= lasts; sleep(5 * time.Minute) {
				now, err := sheaf.Ask[time.Time](t.Context(), in, "k")
				if err != nil || !now.After(last) {
					t.Errorf("got %v and %v after %v, want a later time", now, err, last)
				}
				last, ahead = now.Add(-time.Millisecond), time.Until(now)
			}
			must(t, in.Close(t.Context()))
			sleep(time.Hour) // the last timers fire
		})
		return ahead
	}
	live(time.Hour+4*time.Minute, 0)
	if ahead := live(time.Hour, 41*time.Minute); ahead.Abs() > time.Second {
		t.Errorf("the time is %v ahead", ahead)
	}
}
