//go:build slow

package entity_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// flaw is the bug of some acts. It lasts until it is mended.
type flaw struct {
	isMended atomic.Bool
	tries    atomic.Int32
}

// app has an act that panics while the flaw lasts, and one that waits for it in another entity.
func (f *flaw) app() bankApp {
	return stepsApp(nil, repertoire{
		"flawed": func(_ *entity.Turn, a *Account, arg string) (string, error) {
			f.tries.Add(1)
			if !f.isMended.Load() {
				panic("the bug")
			}
			a.Results = append(a.Results, arg)
			return "", nil
		},
		"send flawed": func(t *entity.Turn, _ *Account, arg string) (string, error) {
			entity.Send(t, "a", act{"flawed", arg})
			return "", nil
		},
		"hang": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			return entity.AskStep(t, "sleeper", act{"nap", "1h"}).Stays().Wait()
		},
	})
}

// stopWatermark attaches a source for which all timers wait from now on.
func (b *branch) stopWatermark() {
	b.t.Helper()
	_, err := b.in.Attach(b.t.Context(), "log", onceCaughtUp{})
	must(b.t, err)
	pass(time.Second)
}

// The payment's lead keeps the watermark half an hour behind.
func TestRetryDoesNotWaitForALead(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *branch) {
		var f flaw
		b.open(f.app())
		b.attach(nil)
		pass(2 * time.Second)
		b.restart(f.app(), 30*time.Minute)
		b.attach([]entity.Event{
			entity.Telling("payment", act{Name: "hang"}),
			entity.Telling("x", act{"send flawed", "done"}),
		})
		pass(time.Second)
		f.isMended.Store(true)
		pass(15 * time.Second)
		b.wantResults("a", "done")
	})
}

func TestEachSenderIsRetriedWhileASourceIsDown(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *branch) {
		var f flaw
		b.open(f.app())
		b.stopWatermark()
		b.do(entity.Telling("x", act{"send flawed", "first"}))
		pass(time.Second)
		b.do(entity.Telling("y", act{"send flawed", "second"}))
		pass(time.Second)
		f.isMended.Store(true)
		pass(15 * time.Second)
		b.wantResults("a", "first, second")
	})
}

func TestBrokenCommandStaysLoudThoughNoWakeupTriesIt(t *testing.T) {
	hold := func(b *branch) { b.peek("a", act{"nap", "1h"}) }
	obstacles := map[string]func(*branch, bankApp){
		"a source is down":   func(b *branch, _ bankApp) { b.stopWatermark() },
		"its entity is held": func(b *branch, _ bankApp) { hold(b) },
		"it is held at a start": func(b *branch, app bankApp) {
			hold(b)
			b.restart(app, 0)
		},
	}
	for name, obstruct := range obstacles {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				var f flaw
				b.open(f.app())
				b.do(entity.Telling("x", act{"send flawed", "done"}))
				pass(time.Minute)
				obstruct(b, f.app())
				for range 20 {
					pass(15 * time.Second)
					wantIn(t, "the problems", b.problems(), "the bug")
				}
				wantWaiting(t, "the close", b.in.Close(t.Context()))
			})
		})
	}
}

func TestSourceThatIsWellAddsNoRetry(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		var f flaw
		b.open(f.app())
		b.attach(nil)
		pass(2 * time.Second)
		b.do(entity.Telling("x", act{"send flawed", "done"}))
		pass(time.Second)
		first := f.tries.Load()

		pass(80 * time.Second) // the pauses are 2, 4, 8, 16 and 32 s
		want(t, "the retries", f.tries.Load()-first, 5)
	})
}

func TestBrokenRunOfAScheduleIsRetriedWhileASourceIsDown(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(choreApp(nil))
		b.repeat(minutely, chore{Step: Step{Bug: bugOf(t)}})
		until(1, 5)
		b.stopWatermark()
		pass(5 * time.Minute)
		wantIn(t, "the problems", b.problems(), "a bug")

		// The later runs still wait for the source.
		mend(t)
		pass(time.Minute)
		b.wantResults("a", "00:01")
		must(t, b.in.Close(t.Context()))
	})
}

func TestEndOfOneBrokenWaiterHidesNoOther(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(nil))
		b.sendAll(
			entity.Asking("a", claim{Name: "lasting", Cents: 1, Bug: "never mended"}),
			entity.Asking("a", claim{Name: "mended", Cents: 1, Bug: bugOf(t)}),
		)
		b.do(entity.Telling("a", credit{5}))
		pass(time.Second)
		mend(t)
		pass(2 * time.Second)
		b.wantResults("a", "mended")
		wantIn(t, "the problems", b.problems(), "a bug")
		wantWaiting(t, "the close", b.in.Close(t.Context()))
	})
}
