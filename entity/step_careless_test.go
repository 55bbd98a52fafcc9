//go:build slow

package entity_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// addMany starts so many steps, and returns the last.
func addMany(t *entity.Turn, n, cents int) (last entity.Step[struct{}]) {
	for range n {
		last = entity.TellStep(t, "stock", credit{cents}).Stays()
	}
	return last
}

func TestCarelessMethodsEnd(t *testing.T) {
	for name, f := range map[string]fate{
		"compensation beyond the limit": {errFunds.Error(), 0, "", func(t *entity.Turn) error {
			addMany(t, 600, 1)
			err := refusedStep(t)
			addMany(t, 600, -1)
			return err
		}},
		"round beyond the limit": {"at most 1000 steps", 1, "has not started", func(t *entity.Turn) error {
			_ = t.Sleep(0)
			_, err := addMany(t, 5000, 10).Wait()
			if errors.Is(err, sheaf.ErrTooLarge) {
				_ = addStock(t, 1)
			}
			return err
		}},
		"limit is ignored": {stillWaits, 2000, "stays, so Sheaf does not end the command", func(t *entity.Turn) error {
			for {
				_, _ = addMany(t, 500, 1).Wait()
			}
		}},
		"large request": {"too large", 1, "", func(t *entity.Turn) error {
			_ = t.Sleep(0)
			return errors.Join(awaitStep(t, "b", write(strings.Repeat("x", 600<<10))), addStock(t, 1))
		}},
		"step after a Send": {"ok", 11, "would overtake", func(t *entity.Turn) error {
			entity.Send(t, "stock", credit{10})
			_ = t.Sleep(0)
			return addStock(t, 1)
		}},
		"steps in goroutines": {"ok", 33, "", func(t *entity.Turn) error {
			var all sync.WaitGroup
			for _, cents := range []int{1, 10} {
				all.Go(func() {
					if addStock(t, cents) != nil || addStock(t, 2*cents) != nil {
						_ = addStock(t, -100)
					}
				})
			}
			all.Wait()
			return nil
		}},
		"goroutine is left behind": {"ok", 1, "", func(t *entity.Turn) error {
			step := entity.TellStep(t, "stock", credit{1}).Stays()
			time.AfterFunc(time.Second, func() { _, _ = step.Wait() })
			return nil
		}},
		"deferred step in a panic": {stillWaits, 0, "a bug", func(t *entity.Turn) error {
			_ = t.Sleep(0)
			defer func() { _ = addStock(t, 1) }()
			panic("a bug")
		}},
		"deferred step after recover": {errFunds.Error(), 1, "", func(t *entity.Turn) (err error) {
			_ = t.Sleep(0)
			defer func() {
				if recover() != nil {
					err = errors.Join(errFunds, addStock(t, 1))
				}
			}()
			panic("a bug")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(_ *testing.T, b *branch) {
				b.open(methodApp(f.do))
				answer := b.peek("a", act{Name: "do"})
				pass(5 * time.Second)
				b.wantFate(f, answer())
			})
		})
	}
}

func TestCommandWithTooLargeAReplyCountsAfterItsSteps(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"fetch": func(t *entity.Turn, a *Account, _ string) (string, error) {
			a.Cents++
			return strings.Repeat("x", 70_000), t.Sleep(0)
		}}))
		for range 2 {
			_, err := entity.AskOnce(t.Context(), b.in, sheaf.Once{ID: "1"}, "a", act{Name: "fetch"})
			_, refused := errors.AsType[*sheaf.RefusedError](err)
			if refused || !errors.Is(err, sheaf.ErrTooLarge) || !errors.Is(err, sheaf.ErrAnswerType) {
				t.Errorf("got %v, want ErrTooLarge and ErrAnswerType, and no refusal", err)
			}
		}
		want(t, "the cents", b.account("a").Cents, 1)
	})
}

func TestCommandWithStepsLogsEachLineOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		core, logs := observer.New(zap.InfoLevel)
		b.config = func(cfg *sheaf.Config) { cfg.Log = zap.New(core) }
		b.open(stepsApp(nil, repertoire{"do": func(t *entity.Turn, a *Account, _ string) (string, error) {
			log := t.Log().With("test", true)
			defer log.Info("5")
			log.Info("1")
			a.Cents++
			first := entity.AskStep(t, "b", write("x")).Stays()
			_ = t.Sleep(0)
			log.Info("2")
			second := entity.AskStep(t, "b", write("y")).Stays()
			_, _ = first.Wait()
			log.Info("3")
			_, _ = second.Wait()
			entity.TellStep(t, "b", write("z")).Stays()
			log.Info("4")
			return "", nil
		}}))
		b.do(entity.Telling("a", act{Name: "do"}), entity.Telling("a", act{Name: "do"}))
		lines := ""
		for _, line := range logs.FilterFieldKey("test").All() {
			lines += line.Message
		}
		want(t, "the lines", lines, "1234512345")
	})
}

func TestQueuedCommandDoesNotOvertakeADueTimer(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"arm": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.SendAfter(t, 10*time.Second, t.ID(), write("closed"))
			return "", nil
		}, "check": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			return entity.AskStep(t, "bank", act{"nap", "30s"}).Stays().Wait()
		}}))
		b.do(entity.Telling("a", act{Name: "arm"}))
		b.peek("a", act{Name: "check"})
		pass(20 * time.Second)
		b.begin("a", write("bid"))()
		b.wantResults("a", "closed, bid")
	})
}

func TestSleepEndsWhenItsCommandWakes(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *branch) {
		app := methodApp(func(t *entity.Turn) error {
			err := t.Sleep(time.Minute)
			entity.SendAfter(t, 20*time.Second, t.ID(), write("expired"))
			return err
		})
		b.open(app)
		b.peek("a", act{Name: "do"})
		b.restart(app, time.Hour)
		pass(15 * time.Second)
		b.wantResults("a", "")
		pass(10 * time.Second)
		b.wantResults("a", "expired")
	})
}

// A timer for another entity waits for the hold, unless its command passes holders.
func TestHolderMayCancelATimerThatFallsDueMeanwhile(t *testing.T) {
	for id, isCancelled := range map[string]bool{"plain": true, "passing": false} {
		test := func(t *testing.T, b *branch) {
			b.open(stepsApp(nil, repertoire{
				"arm": func(t *entity.Turn, a *Account, _ string) (string, error) {
					if isCancelled {
						a.Standing = entity.SendAfter(t, 5*time.Second, "b", credit{1})
					} else {
						a.Standing = entity.SendAfter(t, 5*time.Second, "b", stopByTimer{})
					}
					return "", nil
				},
				"pay": func(t *entity.Turn, a *Account, _ string) (string, error) {
					err := t.Sleep(10 * time.Second)
					return fmt.Sprint(t.Cancel(a.Standing)), err
				},
			}, entity.Applies[credit](), entity.Applies[stopByTimer]()))
			b.do(entity.Telling(id, act{Name: "arm"}))
			want(t, "the timer is cancelled", b.begin(id, act{Name: "pay"})(), fmt.Sprint(isCancelled))
			pass(time.Second)
			want(t, "the cents of the receiver", b.account("b").Cents, 0)
			isWarned := strings.Contains(b.problems(), "call Cancel before the first Wait")
			want(t, "the status has a warning", isWarned, !isCancelled)
		}
		t.Run(id, func(t *testing.T) { inBubble(t, test) })
	}
}

// The test measures the heap, and so runs alone.
func TestIdleVnodeFreesTheRepliesOfCommandsWithSteps(t *testing.T) {
	slowtest.Costly(t)
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc >> 20)
	}
	synctest.Test(t, func(t *testing.T) {
		state := backend.Disk(t.TempDir())
		state.VnodeCapacity = 4
		show := func(t *entity.Turn, _ *Account, _ string) (string, error) {
			return strings.Repeat("x", 60<<10), awaitStep(t, "views", credit{1})
		}
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state},
			stepsApp(nil, repertoire{"show": show}, entity.Applies[credit]()))
		must(t, err)
		for i := range 300 {
			_, err := entity.Ask(t.Context(), in, fmt.Sprint(i), act{Name: "show"})
			must(t, err)
		}
		pass(4 * time.Minute)
		kept := heap()
		pass(time.Hour)
		if freed := kept - heap(); freed < 15 {
			t.Errorf("an idle hour has freed %d MiB, want the 17 of the replies", freed)
		}
		must(t, in.Close(t.Context()))
		pass(time.Second)
	})
}
