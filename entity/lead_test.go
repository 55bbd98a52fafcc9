//go:build slow

package entity_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"

	"github.com/sheaf-go/sheaf/entity"
)

// lateApp has the acts of these tests, and no option.
func lateApp() bankApp {
	return stepsApp(hangingService(new(atomic.Bool)), repertoire{
		"arm": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.SendAfter(t, 5*time.Second, t.ID(), write("timer"))
			return "", nil
		},
		"guard": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.SendAfter(t, 5*time.Minute, t.ID(), stopByTimer{})
			return "", nil
		},
		"hang": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			return entity.CallStep(t, payment{}).Undo(nil).Wait()
		},
		"idle": func(*entity.Turn, *Account, string) (string, error) { return "", nil },
	}, entity.Applies[stopByTimer]())
}

// Nothing else moves the app's time meanwhile, so the timer could seem to wait for the source.
func TestCallerQueuesBehindATimerThatOnlyWaitsForAHold(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(lateApp())
		b.attach(nil)
		pass(2 * time.Second)
		b.do(entity.Telling("a", act{Name: "arm"}))
		nap := b.begin("a", act{"nap", "50s"})
		pass(30 * time.Second)
		want(t, "the answers", b.begin("a", write("caller"))()+nap(), "caller50s")
		b.wantResults("a", "slept 50s, timer, caller")
	})
}

func TestLongSleepOfALateCommandDelaysNoTimer(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *branch) {
		b.open(lateApp())
		b.attach(nil)
		pass(2 * time.Second)
		b.restart(lateApp(), 30*time.Minute)
		b.attach([]entity.Event{entity.Telling("trial", act{"nap", "336h"})})
		pass(2 * time.Second)
		b.do(entity.Telling("a", act{Name: "arm"}))
		pass(7 * time.Second)
		b.wantResults("a", "timer")
	})
}

func TestStatusNamesTheEntityWhoseLeadDelaysTheTimers(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(lateApp())
		b.attach(nil)
		pass(2 * time.Second)
		b.restart(lateApp(), 3*time.Minute)
		b.attach([]entity.Event{entity.Telling("hook", act{Name: "hang"})})
		b.do(entity.Telling("a", act{Name: "arm"}))
		pass(70 * time.Second)
		wantIn(t, "the problems", b.allProblems(), `wait for a command from a source in entity "Account/hook"`)
		_, err := b.ask("a", write("bid"))
		want(t, "a caller is refused", errors.Is(err, entity.ErrBusy), true)

		pass(2 * time.Minute)
		b.wantResults("a", "timer")
	})
}

// The queue keeps the rest of the log from being read, and only the watchdog can end that.
func TestFullQueueDoesNotStopItsWatchdog(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(lateApp())
		b.attach(nil)
		pass(2 * time.Second)
		b.do(entity.Telling("a", act{Name: "guard"}))
		b.peek("a", act{Name: "hang"})
		b.restart(lateApp(), 0)

		large := entity.Telling("a", act{"idle", strings.Repeat("x", 400<<10)})
		events := append(slices.Repeat([]entity.Event{large}, 200), entity.Telling("a", write("last")))
		_, err := b.in.Attach(t.Context(), "log", &backlog{events})
		must(t, err)
		pass(4 * time.Minute)
		want(t, "the source waits", b.holdsInputs(), true)
		pass(5 * time.Minute)
		b.wantResults("a", "last")
	})
}

func TestSleepThatHasBegunBeforeTheFirstSourceEndsThoughThatIsGone(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(lateApp())
		nap := b.peek("a", act{"nap", "10m"})
		pass(5 * time.Second)
		_, err := b.in.Attach(t.Context(), "log", onceCaughtUp{})
		must(t, err)
		pass(10 * time.Minute)
		want(t, "the answer", nap(), "10m")
	})
}

// onceCaughtUp is a log whose reader says so, and then hangs.
type onceCaughtUp struct{}

type onceReader struct{ hasSaid bool }

func (onceCaughtUp) Log() string { return "commands" }
func (*onceReader) Close() error { return nil }

func (onceCaughtUp) Open(context.Context, uint64) (sheaf.Reader[entity.Event], error) {
	return &onceReader{}, nil
}

func (r *onceReader) Read(ctx context.Context, _ []entity.Event, _ []uint64) (int, error) {
	if r.hasSaid {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	r.hasSaid = true
	return 0, &sheaf.Progress{CaughtUp: time.Now()}
}
