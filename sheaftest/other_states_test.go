//go:build slow

// These tests need apps of other types than the others, and each takes seconds to compile.

package sheaftest_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// An update that writes to a nil map is found, whether the map is nil from the beginning or only after a restart. The
// error names the remedy.
func TestWritesToNilMapsAreCaught(t *testing.T) {
	makers := map[string]func(*sheaf.Turn, *inventory){"of a new key": neverMade, "after a restart": madeOnce}
	for name, make := range makers {
		t.Run(name, func(t *testing.T) {
			wantLaw(t, inventories(make), sell, "an update does not panic")
			err := sheaftest.CheckLaws(t, inventories(make), sell)
			if err == nil || !strings.Contains(err.Error(), "make the map first if it is nil") {
				t.Errorf("got %v, want the remedy", err)
			}
		})
	}
}

func TestBrokenCodecsAreCaught(t *testing.T) {
	const (
		same      = "a state that was encoded and decoded is the same"
		continues = "a state continues as before once encoded and decoded"
	)
	t.Run("a hidden field", func(t *testing.T) { wantLaw(t, hiding(), sell, same) })
	t.Run("an interface", func(t *testing.T) { wantLaw(t, unfilled(), sell, same) })
	t.Run("map order", func(t *testing.T) { wantLaw(t, unordered(), sell, "equal states have equal bytes") })
	t.Run("lazy", func(t *testing.T) { wantLaw(t, lazy(), sell, continues) })
	t.Run("bytes kept", func(t *testing.T) {
		wantLaw(t, raw(rawCodec{appends: true}), sell, "a decoded state shares nothing with the bytes")
	})
	t.Run("bytes replaced", func(t *testing.T) {
		wantLaw(t, raw(rawCodec{copies: true}), sell, "the encoder of states appends")
	})
}

func TestSimulationWithoutResult(t *testing.T) {
	sheaftest.Simulate(t, raw(rawCodec{copies: true, appends: true}), sales(300), sheaftest.Runs(3))
}

// An update that panics by itself is a fault of the app, unless the app has a DeadLetter hook. An update may return
// errors.
func TestSimulationCatchesUpdatesThatPanic(t *testing.T) {
	if testing.Short() {
		t.Skip("more than ten simulations")
	}
	wantCaught(t, inventories(neverMade), []string{"an update does not panic"})
	wantCaught(t, changed(func(a *shops) { a.DeadLetter = nil }), []string{"an update does not panic"})
	returned := changed(func(a *shops) { a.DeadLetter = nil })
	events := slices.DeleteFunc(sales(500), func(s sale) bool { return s.Goods == "bomb" })
	sheaftest.Simulate(t, returned, events, sheaftest.Runs(3))
}

func TestGoodAppSurvivesInACluster(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("more than ten simulations")
	}
	sheaftest.Simulate(t, good(), sales(1000), sheaftest.Members(3))
	sheaftest.Simulate(t, good(), nil, sheaftest.Members(2), sheaftest.Runs(2))
	withoutResult := raw(rawCodec{copies: true, appends: true})
	sheaftest.Simulate(t, withoutResult, sales(300), sheaftest.Members(2), sheaftest.Runs(3))
}

// reading is an event with a time.
type reading struct {
	Sensor string
	Minute int
}

// In an app with event time, only events move the time.
func TestSilentSensorsAreForgotten(t *testing.T) {
	t.Parallel()
	app := sheaf.App[string, reading, int]{
		Name:   "sensors",
		KeyOf:  func(r reading) string { return r.Sensor },
		TimeOf: func(r reading) time.Time { return time.Date(2001, 1, 1, 0, r.Minute, 0, 0, time.UTC) },
		Update: func(t *sheaf.Turn, n *int, _ reading) error {
			t.WakeAt(t.Now().Add(time.Hour))
			*n++
			return nil
		},
		Wake: func(t *sheaf.Turn, _ string, _ *int) error {
			t.Delete()
			return nil
		},
	}
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, app, 2)
		c.Send(reading{"cellar", 0}, reading{"roof", 30})
		<-time.After(61 * time.Minute)
		if got := c.States(); len(got) != 2 {
			t.Errorf("got %v before the hour is over, want two sensors", got)
		}
		c.Crash(0)
		c.Send(reading{"roof", 60})
		<-time.After(time.Minute)
		if got := c.States(); len(got) != 1 || got["roof"] != 2 {
			t.Errorf("got %v, want only the two readings of the roof", got)
		}
	})
}

func TestTimersWaitForWhatWasSentDuringAnOutage(t *testing.T) {
	app := sheaf.App[string, bool, string]{
		Name:  "seats",
		KeyOf: func(bool) string { return "seat" },
		Update: func(t *sheaf.Turn, log *string, isPayment bool) error {
			if isPayment {
				*log += "paid "
			} else {
				t.WakeAt(t.Now().Add(time.Minute))
			}
			return nil
		},
		Wake: func(_ *sheaf.Turn, _ string, log *string) error {
			*log += "due"
			return nil
		},
	}
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, app, 1)
		c.Send(false)
		c.Skip(5 * time.Second)
		if cuts := c.Member(0).Cuts(); cuts[0].CaughtUp == 0 {
			t.Errorf("timers would not wait for the source %+v", cuts[0])
		}
		c.Crash(0)
		c.Send(true)
		c.Skip(time.Hour)
		c.Start(0)
		c.Skip(2 * time.Second)
		if got := c.States()["seat"]; got != "paid due" {
			t.Errorf("got %q, want the payment before the timer", got)
		}
	})
}
