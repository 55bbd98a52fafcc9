package systemtest_test

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// waking is an app whose events set the wake-up of their key, Add minutes later. The wake-up adds 1,000 to the tally, except for some keys.
func waking() tallyApp {
	app := tallies()
	app.Update = func(t *sheaf.Turn, s *int64, e event) error {
		t.WakeAt(t.Now().Add(time.Duration(e.Add) * time.Minute))
		return tally(t, s, e)
	}
	app.Wake = func(t *sheaf.Turn, key string, s *int64) error {
		switch key {
		case "refuses":
			t.Delete()
			return errRefused
		case "panics":
			panic("exploded")
		case "ends":
			t.Delete()
		}
		*s += 1000
		return nil
	}
	return app
}

// Nothing but the wake-up causes an epoch, and before it the instance writes nothing.
func TestWakeupsRunInAnIdleSystem(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), waking())
		send(t, producer(t, in, "p"), event{Key: "a", Add: 30}, event{Key: "b", Add: 60})
		flush(t, in)
		quiet(10 * small().Epoch)
		requests := len(s.faults.Journal())
		quiet(29 * time.Minute)
		if idle := s.faults.Journal()[requests:]; len(idle) > 0 {
			t.Errorf("got %d requests before the first wake-up, want none: %+v", len(idle), idle)
		}
		quiet(time.Minute)
		wantTallies(t, "after half an hour", live(t, in), map[string]int64{"a": 1030, "b": 60})
		quiet(time.Minute)
		epoch := in.Status().Epoch
		quiet(28 * time.Minute)
		if now := in.Status().Epoch; now != epoch {
			t.Errorf("epoch %d was sealed between two wake-ups", now)
		}
		quiet(2 * time.Minute)
		s.crash(in)
		in = s.open(small(), waking())
		wantTallies(t, "after a crash behind both", live(t, in), map[string]int64{"a": 1030, "b": 1060})
	})
}

func TestWakeupsThatAreOverdueRunAfterARestart(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), waking())
		send(t, producer(t, in, "p"), event{Key: "a", Add: 30}, event{Key: "b", Add: 180})
		flush(t, in)
		s.crash(in)
		quiet(2 * time.Hour)
		in = s.open(small(), waking())
		quiet(3 * small().Epoch)
		wantTallies(t, "three epochs after the start", live(t, in), map[string]int64{"a": 1030, "b": 180})
	})
}

// A wake-up that fails changes nothing and is not repeated; the others run.
func TestWakeupsThatFailGoToDeadLetter(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		var failed letters
		app := waking()
		app.DeadLetter = failed.take
		in := s.open(small(), app)
		send(t, producer(t, in, "p"), event{Key: "refuses", Add: 1}, event{Key: "panics", Add: 1}, event{Key: "ends", Add: 1}, event{Key: "a", Add: 1})
		want := map[string]int64{"refuses": 1, "panics": 1, "a": 1001}
		quiet(time.Hour)
		wantTallies(t, "after the wake-ups", live(t, in), want)
		reasons := map[any]string{}
		for _, r := range failed.rejected() {
			if e, ok := errors.AsType[*sheaf.WakeupError](r.Err); ok {
				reasons[e.Key], _, _ = strings.Cut(e.Err.Error(), " (at wakeup_test.go:")
			}
		}
		if !maps.Equal(reasons, map[any]string{"panics": "it panicked: exploded", "refuses": errRefused.Error()}) {
			t.Errorf("the dead-letter hook got %v", reasons)
		}
		s.crash(in)
		before := len(failed.rejected())
		in = s.open(small(), app)
		quiet(time.Hour)
		wantTallies(t, "after a crash", live(t, in), want)
		if again := failed.rejected()[before:]; len(again) > 0 {
			t.Errorf("wake-ups that had failed failed again: %v", again)
		}
	})
}

// The newest wake-up of a key counts, and the zero time cancels it. An update that returns an error changes none.
func TestAKeyHasOneWakeup(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := tallies()
		app.Update = func(t *sheaf.Turn, s *int64, e event) error {
			if t.WakeAt(time.Time{}); e.Add > 0 {
				t.WakeAt(t.Now().Add(time.Duration(e.Add) * time.Minute))
			}
			return tally(t, s, event{Do: e.Do})
		}
		app.Wake = func(t *sheaf.Turn, _ string, s *int64) error {
			*s = *s*100 + int64(t.Now().Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC))/time.Minute)
			return nil
		}
		in := s.open(small(), app)
		send(t, producer(t, in, "p"), event{Key: "later", Add: 10}, event{Key: "later", Add: 30}, event{Key: "sooner", Add: 30}, event{Key: "sooner", Add: 10},
			event{Key: "never", Add: 10}, event{Key: "never"}, event{Key: "refused", Add: 10}, event{Key: "refused", Add: 20, Do: refuse},
			event{Key: "again", Add: 10}, event{Key: "again", Do: del}, event{Key: "again"})
		quiet(time.Hour)
		wantTallies(t, "an hour later", live(t, in), map[string]int64{"later": 30, "sooner": 10, "never": 0, "refused": 10, "again": 0})
	})
}

// A program without Wake keeps the wake-ups for the next one that has it.
func TestWakeupsOutliveAProgramWithoutThem(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), waking())
		send(t, producer(t, in, "p"), event{Key: "a", Add: 30})
		closeAll(t, in)
		in = s.open(small(), tallies())
		send(t, producer(t, in, "p"), event{Key: "a", Add: 1})
		quiet(time.Hour)
		wantTallies(t, "without Wake", live(t, in), map[string]int64{"a": 31})
		closeAll(t, in)
		in = s.open(small(), waking())
		quiet(time.Minute)
		wantTallies(t, "with Wake again", live(t, in), map[string]int64{"a": 1031})
	})
}
