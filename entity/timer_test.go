package entity_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestTimersThatAreDueAtOnceAreNotTakenForALoop(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	const timers = 1000
	inBubble(t, func(t *testing.T, b *branch) {
		dead := new(letters)
		b.config = func(cfg *sheaf.Config) { cfg.SendBytes = 256 << 10 }
		app := scriptApp(dead, entity.Applies[delayFanOut](), entity.Applies[fanOut](), entity.Applies[padded]())
		b.open(app)

		// A timer's command is small, and sends a hundred times as much.
		for i := range timers {
			to := fmt.Sprint("receiver ", i)
			if i%2 == 0 {
				to = fmt.Sprint(i)
			}
			_, err := b.sender.Send(t.Context(), entity.Telling(fmt.Sprint(i), delayFanOut{to}))
			must(t, err)
		}
		b.restart(app, 2*time.Hour)
		pass(time.Minute)
		want(t, "the commands of all timers", b.account("desk").Cents, 3*timers)
		want(t, "the letters and problems", fmt.Sprint(dead, b.in.Status().Problems), " []")
	})
}

type (
	delayFanOut struct{ To string }
	fanOut      struct{}
	padded      struct{ Text string }
)

func (c delayFanOut) Apply(t *entity.Turn, _ *Account) error {
	entity.SendAfter(t, time.Hour, c.To, fanOut{})
	return nil
}

func (fanOut) Apply(t *entity.Turn, _ *Account) error {
	for range 3 {
		entity.Send(t, "desk", padded{strings.Repeat("x", 3000)})
	}
	return nil
}

func (padded) Apply(_ *entity.Turn, a *Account) error {
	a.Cents++
	return nil
}

func TestOutageKeepsTheOrderOfTimers(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		for id, fallback := range map[string]string{"a": "a", "b": "other"} {
			b.step(id, Step{Sends: []Later{
				{To: id, After: 40 * time.Minute, Step: Step{Name: "last"}},
				{To: id, After: time.Minute, Step: Step{Name: "first"}},
				{To: id, After: time.Minute, Step: Step{Name: "closed", Cancel: true}},
				{To: fallback, After: 30 * time.Minute, Step: Step{Name: "fallback"}},
			}})
		}
		b.restart(scriptApp(nil), time.Hour)
		pass(time.Second)
		b.wantResults("a", "first, closed, cancelled true, last")
		b.wantResults("b", "first, closed, cancelled true, last")
		b.wantResults("other", "")
	})
}

// ring records how late it is.
type (
	arm  struct{ After time.Duration }
	ring struct{ Due time.Time }
)

func (c arm) Apply(t *entity.Turn, _ *Account) error {
	entity.SendAfter(t, c.After, t.ID(), ring{t.Now().Add(c.After)})
	return nil
}

func (c ring) Apply(t *entity.Turn, a *Account) error {
	a.Results = append(a.Results, t.Now().Sub(c.Due).String())
	return nil
}

func TestDueTimerBringsItsEpochAndADistantOneNone(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.config = func(cfg *sheaf.Config) { cfg.Epoch = time.Second }
		b.open(scriptApp(nil, entity.Applies[arm](), entity.Applies[ring]()))
		for _, d := range []time.Duration{7 * time.Millisecond, 130 * time.Millisecond, 2345 * time.Millisecond} {
			b.do(entity.Telling("a", arm{d}))
			pass(d + 10*time.Millisecond)
			sealed, _, _, err := b.in.GetSealed(t.Context(), "Account/a")
			must(t, err)
			want(t, "the timer is sealed", sealed.Pending.Len(), 0)
		}
		b.wantResults("a", "0s, 0s, 0s")
		b.do(entity.Telling("a", arm{time.Hour}))
		before := b.in.Status().Epoch
		pass(time.Minute)
		want(t, "the epochs of an idle minute", b.in.Status().Epoch-before, 0)
	})
}

// A method may compare the time with its deadline, and do nothing if that is still ahead.
func TestTimerIsNeverEarly(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil, entity.Applies[arm](), entity.Applies[ring]()))
		for _, d := range []time.Duration{time.Second / 3, 1500 * time.Microsecond, time.Second, math.MaxInt64} {
			b.do(entity.Telling("a", arm{d}))
			pass(2 * time.Second)
		}
		b.wantResults("a", "666.667µs, 500µs, 0s")
	})
}

// backlog is a log that gives one event a second, and knows its end.
type backlog struct {
	events []entity.Event
}

type backlogReader struct {
	events []entity.Event
	at     int
}

func (*backlog) Log() string        { return "commands" }
func (l *backlog) End() uint64      { return uint64(len(l.events)) }
func (*backlogReader) Close() error { return nil }

func (l *backlog) Open(_ context.Context, after uint64) (sheaf.Reader[entity.Event], error) {
	return &backlogReader{l.events, int(after)}, nil
}

func (l *backlogReader) Read(ctx context.Context, events []entity.Event, _ []uint64) (int, error) {
	next := time.After(time.Second)
	if l.at == len(l.events) {
		next = nil
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-next:
	}
	events[0] = l.events[l.at]
	l.at++
	return 1, nil
}

func TestTimersCanWaitUntilTheSourcesHaveCaughtUp(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		app := scriptApp(nil)
		app.FollowSources = true
		var log []entity.Event
		read := func() {
			_, err := b.in.Attach(t.Context(), "commands", &backlog{events: log})
			must(t, err)
			pass(time.Minute)
		}
		for _, id := range []string{"confirmed", "forgotten"} {
			expiry := Later{To: id, After: 15 * time.Minute, Step: Step{Name: "expired"}}
			log = append(log, entity.Telling(id, Step{Sends: []Later{expiry}}))
		}
		b.open(app)
		read()
		for range 20 {
			log = append(log, entity.Telling("other", Step{Cents: 1}))
		}
		log = append(log, entity.Telling("confirmed", Step{Cancel: true}))
		b.restart(app, 30*time.Minute)
		pass(10 * time.Second) // also before the source is attached
		read()
		b.wantResults("confirmed", "cancelled true")
		b.wantResults("forgotten", "expired")
	})
}
