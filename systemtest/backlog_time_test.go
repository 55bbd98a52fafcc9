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
