//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
)

// liveLog is a log whose reader says once a second that it is caught up.
type liveLog struct {
	mu     sync.Mutex // guards the fields below
	events []event
	isDown bool
}

func (l *liveLog) add(events ...event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, events...)
}

func (l *liveLog) setDown(isDown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isDown = isDown
}

func (*liveLog) Log() string { return "topic" }

func (l *liveLog) Open(_ context.Context, at uint64) (sheaf.Reader[event], error) {
	return &liveLogReader{l, at}, nil
}

type liveLogReader struct {
	of *liveLog
	at uint64
}

func (*liveLogReader) Close() error { return nil }

func (r *liveLogReader) Read(ctx context.Context, into []event, _ []uint64) (int, error) {
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(time.Second):
	}
	r.of.mu.Lock()
	defer r.of.mu.Unlock()
	if r.of.isDown {
		return 0, errors.New("the broker is down")
	}
	n := copy(into, r.of.events[r.at:])
	r.at += uint64(n)
	return n, &sheaf.Progress{Position: r.at, CaughtUp: time.Now()}
}

// The states of a seat, and the events that bring the first two about.
const (
	reserved = 1
	paid     = 2
	freed    = 3
)

// seats frees a seat that is not paid within a minute. A payment for "via a" is sent on to the seat a.
func seats() tallyApp {
	app := tallies()
	app.Sends = true
	app.Update = func(t *sheaf.Turn, seat *int64, e event) error {
		if key, isVia := strings.CutPrefix(e.Key, "via "); isVia {
			sheaf.Send(t, event{Key: key, Add: e.Add})
			t.Delete()
			return nil
		}
		if *seat != freed {
			*seat = e.Add
		}
		if e.Add == reserved {
			t.WakeAt(t.Now().Add(time.Minute))
		}
		return nil
	}
	app.Wake = func(_ *sheaf.Turn, _ string, seat *int64) error {
		if *seat == reserved {
			*seat = freed
		}
		return nil
	}
	return app
}

// reserving opens an app, which has then read the reservations of three seats.
func reserving(t *testing.T, s *store, app tallyApp) (*tallyInstance, *liveLog) {
	t.Helper()
	in, log := s.open(small(), app), &liveLog{}
	log.add(event{Key: "a", Add: reserved}, event{Key: "b", Add: reserved}, event{Key: "c", Add: reserved})
	attach(t, in, "log", log)
	quiet(5 * time.Second)
	return in, log
}

func TestTimersWaitForASourceBeforeItIsAttachedAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in, log := reserving(t, s, seats())
		s.crash(in)
		log.add(event{Key: "a", Add: paid}, event{Key: "via b", Add: paid})
		quiet(time.Hour)

		in = s.open(small(), seats())
		quiet(10 * time.Second)
		attach(t, in, "log", log)
		quiet(3 * time.Second)
		wantTallies(t, "the seats", live(t, in), map[string]int64{"a": paid, "b": paid, "c": freed})
	})
}

func TestTimersWaitForADeadBroker(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in, log := reserving(t, s, seats())
		log.setDown(true)
		before := s.opened().Newest.Epoch
		quiet(2*time.Minute + time.Second)
		if err := problem(t, in, "advance the time of the app"); !strings.Contains(err.Error(), `source "log"`) {
			t.Errorf("got %v, want the source", err)
		}
		if epochs := s.opened().Newest.Epoch - before; epochs > 0 {
			t.Errorf("got %d epochs while the time stands", epochs)
		}
		wantTallies(t, "meanwhile", live(t, in), map[string]int64{"a": reserved, "b": reserved, "c": reserved})

		log.setDown(false)
		healthy(t, in)
		quiet(time.Second)
		wantTallies(t, "afterwards", live(t, in), map[string]int64{"a": freed, "b": freed, "c": freed})
	})
}

func TestTimersPassASourceThatIsGoneIfTheyAreToldSo(t *testing.T) {
	t.Parallel()
	for name, idleAfter := range map[string]time.Duration{"forgotten": 0, "idle": 2 * time.Minute} {
		bubble(t, func(t *testing.T, s *store) {
			app := seats()
			app.IdleAfter = idleAfter
			in, _ := reserving(t, s, app)
			closeAll(t, in)

			in = s.open(small(), app)
			quiet(119 * time.Second)
			wantTallies(t, "before", live(t, in), map[string]int64{"a": reserved, "b": reserved, "c": reserved})
			if idleAfter == 0 {
				check(t, in.ForgetSource(t.Context(), "log"))
			}
			quiet(3 * time.Second)
			wantTallies(t, name, live(t, in), map[string]int64{"a": freed, "b": freed, "c": freed})
		})
	}
}

// Otherwise the next start would take the quiet time for an outage.
func TestQuietSourceCostsNoEpochUntilTheClose(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in, _ := reserving(t, s, seats())
		quiet(2 * time.Minute)
		before := s.opened().Newest.Epoch
		quiet(10 * time.Minute)
		if epochs := s.opened().Newest.Epoch - before; epochs > 0 {
			t.Errorf("got %d epochs of a quiet app", epochs)
		}
		closeAll(t, in)
		if cut, _ := s.opened().Newest.CutOf("log"); time.Since(cut.CaughtUp.Time()) > 2*time.Second {
			t.Errorf("the close has left the source at %v", cut.CaughtUp.Time())
		}
	})
}

func TestSourceThatIsNeverCaughtUpIsNamedAtTheFirstTimer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		core, logged := observer.New(zap.WarnLevel)
		cfg := small()
		cfg.Log = zap.New(core)
		in := s.open(cfg, seats())
		attach(t, in, "mute", &script{events: []event{{Key: "a", Add: reserved}}, live: true})
		attach(t, in, "log", &liveLog{})

		quiet(59 * time.Second)
		if logged.Len() > 0 {
			t.Errorf("before the timer: got %v", logged.All())
		}
		quiet(time.Minute)
		wantTallies(t, "the seats", live(t, in), map[string]int64{"a": freed})
		if logged.Len() != 1 || logged.FilterField(zap.String("source", "mute")).Len() != 1 {
			t.Errorf("got %v, want one warning", logged.All())
		}
	})
}

func TestSourceWithoutAnEventIsNamedWhileItHoldsTheEventTime(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), minutes())
		attach(t, in, "empty", &liveLog{})
		attach(t, in, "log", &script{events: []event{{Key: "a", Add: 1}}, live: true})
		if err := problem(t, in, "advance the time of the app"); !strings.Contains(err.Error(), `"empty" has had no event`) {
			t.Errorf("got %v, want the source", err)
		}
	})
}

func TestTimersOfAJobWaitUntilItsSourceHasEndedAgain(t *testing.T) {
	t.Parallel()
	for attaches, want := range map[bool]int64{true: paid, false: freed} {
		bubble(t, func(t *testing.T, s *store) {
			events := []event{{Key: "a", Add: reserved}, {Key: "a", Add: paid}}
			in := s.open(small(), seats())
			ended(t, in, attach(t, in, "log", scripted(events[:1])))
			closeAll(t, in)
			quiet(time.Hour)

			in = s.open(small(), seats())
			quiet(5 * time.Second)
			if attaches {
				attach(t, in, "log", &script{events: events, every: 20 * time.Second})
			}
			quiet(time.Minute)
			wantTallies(t, "the seat", live(t, in), map[string]int64{"a": want})
		})
	}
}

// The first night ends with one source at the minute 1, and the other at 9. The second attaches them one by one.
func TestNextRunOfAJobBeginsAtItsSlowestSource(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := minutes()
		app.MinSources = 2
		ahead := []event{{Key: "a", Add: 9 * 60}, {Key: "a", Add: 20 * 60}}
		behind := []event{{Key: "b", Add: 60}, {Key: "b", Add: 5 * 60}}
		for night := 1; night <= 2; night++ {
			in := s.open(small(), app)
			ended(t, in, attach(t, in, "ahead", scripted(ahead[:night])))
			quiet(time.Second)
			ended(t, in, attach(t, in, "behind", scripted(behind[:night])))
			closeAll(t, in)
		}
		want := map[string]int64{"a9": 1001, "a20": 1001, "b1": 1001, "b5": 1001}
		wantTallies(t, "no event is late", live(t, s.open(small(), app)), want)
	})
}

func TestDateThatIsAheadMovesNoTimeWhileItsSourceIsDown(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, start := minutes(), time.Now()
		app.MaxAhead = 0
		app.TimeOf = func(e event) time.Time { return start.Add(time.Duration(e.Add) * time.Second) }
		in, log := s.open(small(), app), &liveLog{}
		log.add(event{Key: "a", Add: 1}, event{Key: "a", Add: 120})
		attach(t, in, "log", log)
		quiet(5 * time.Second)

		log.setDown(true)
		log.add(event{Key: "b", Add: 60})
		quiet(3 * time.Minute)
		log.setDown(false)
		quiet(5 * time.Second)
		wantTallies(t, "no event is late", live(t, in), map[string]int64{"a0": 1, "a2": 1, "b1": 1})
	})
}
