//go:build slow

package systemtest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// secondOf takes the number of an event for its time.
func secondOf(e event) time.Time { return time.Unix(1_700_000_040+e.Add, 0) }

// minutes counts the events of each minute, in the key of that minute. A wake-up at its end adds 1,000, and a late event a million.
func minutes() tallyApp {
	app := tallies()
	app.MaxAhead = aCentury * time.Minute // virtual time begins before the events
	app.TimeOf, app.KeyOf = secondOf, func(e event) string { return e.Key + fmt.Sprint(e.Add/60) }
	app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
		if *s++; turn.Late() {
			*s += 1_000_000
		}
		turn.WakeAt(secondOf(event{Add: e.Add/60*60 + 60}))
		return nil
	}
	app.Wake = func(_ *sheaf.Turn, _ string, s *int64) error { *s += 1000; return nil }
	return app
}

// seconds returns an event for each second of some minutes, and the tallies of the app of minutes once all are closed.
func seconds(key string, minutes int) (events []event, want map[string]int64) {
	want = map[string]int64{}
	for i := range 60 * minutes {
		events, want[fmt.Sprint(i/60)] = append(events, event{Key: key, Add: int64(i)}), 1060
	}
	return events, want
}

func TestTimeWaitsForEventsOnTheirWay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := minutes()
		count := app.Update
		app.Sends, app.Update = true, func(turn *sheaf.Turn, s *int64, e event) error {
			if e.Key == "" {
				return count(turn, s, e)
			}
			sheaf.Send(turn, event{Key: e.Key[1:], Add: e.Add})
			turn.Delete()
			return nil
		}
		in := s.far().open(small(), app)
		events, want := seconds("xyz", 100)
		ended(t, in, attach(t, in, "log", &script{events: events, chunk: 200, every: 5 * time.Millisecond}))
		settle(t, in)
		wantTallies(t, "minutes", live(t, in), want)
	})
}

func TestLateEventIsToldAndHoldsNoTime(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := minutes()
		count := app.Update
		app.Sends, app.Update = true, func(turn *sheaf.Turn, s *int64, e event) error {
			if e.Key == "from " && turn.AppTime().After(secondOf(event{Add: 60})) {
				sheaf.Send(turn, event{Key: "old ", Add: 1})
			}
			return count(turn, s, e)
		}
		in := s.near().open(small(), app)
		events, _ := seconds("from ", 50)
		attach(t, in, "log", &script{events: events, chunk: 10, every: 2 * time.Millisecond, live: true})
		eventually(t, "the time to pass while old events are sent", func() bool {
			st := in.Status()
			return st.OnTheirWay > 0 && st.Time.Sealed.After(secondOf(event{Add: 40 * 60}))
		})
		settle(t, in)
		if got := live(t, in); got["old 0"] < 1_000_000 || got["from 3"] != 1060 {
			t.Errorf("got %v", got)
		}
	})
}

func TestLastWakeupsThatSendComeToAnEnd(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := minutes()
		app.Sends, app.KeyOf = true, func(e event) string { return e.Key }
		app.Wake = func(turn *sheaf.Turn, key string, s *int64) error {
			if *s += 1000; !turn.Ending() {
				t.Errorf("the wake-up of %s at %v is not one of the last", key, turn.Now())
			}
			sheaf.Send(turn, event{Key: key, Add: *s})
			return nil
		}
		in := s.open(small(), app)
		ended(t, in, attach(t, in, "log", scripted([]event{{Key: "tick", Add: 1}})))
		settle(t, in)
		if got := live(t, in)["tick"]; got%1_000_000 != 1+16*1001 || got < 1_000_000 {
			t.Errorf("got %d, want 16 wake-ups, and late events", got)
		}
	})
}

func TestTimeThatOnlyPlainProducersWouldMoveIsNamed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), minutes())
		send(t, producer(t, in, "p"), event{Add: 1})
		quiet(time.Minute)
		problemWith(t, in, "only plain producers")
		attach(t, in, "log", scripted(nil))
		healthy(t, in)
	})
}
