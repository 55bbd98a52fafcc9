package entity_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/record/repair"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/vnode"
)

const stillWaits = "(still waits)"

// peek asks in the background. The function returns what has come so far.
func (b *branch) peek(id string, c act) func() string {
	var got atomic.Value
	got.Store(stillWaits)
	in := b.in
	go func() {
		reply, err := entity.Ask(b.t.Context(), in, id, c)
		if err != nil {
			reply = "error: " + err.Error()
		}
		got.Store(reply)
	}()
	pass(time.Second)
	return func() string { return got.Load().(string) }
}

func (b *branch) allProblems() string {
	var all []string
	for _, p := range b.in.Status().Problems {
		all = append(all, p.Err.Error())
	}
	return strings.Join(all, "\n")
}

// patientService has tries that take a time and succeed, unless their context ends.
func patientService(takes time.Duration) *service {
	return &service{behave: func(ctx context.Context, _ string, _ int) (string, error) {
		select {
		case <-time.After(takes):
			return "ok", nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}}
}

func TestTimersBehindASleepAreWarnedOf(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := slowService(5*time.Second, nil)
		b.open(stepsApp(s, repertoire{"arm": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.SendAfter(t, 5*time.Second, t.ID(), write("timer"))
			entity.Call(t, payment{"call"})
			return "", nil
		}}))
		b.do(entity.Telling("a", act{Name: "arm"}))
		b.peek("a", act{"nap", "24h"})
		pass(2 * time.Minute)
		b.wantResults("a", "")
		wantIn(t, "the problems", b.allProblems(), "Account/a")
	})
}

func TestLongQueueOfShortHoldsIsWarnedOf(t *testing.T) {
	slowtest.Costly(t)
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(patientService(25*time.Second), relaying()))
		var last func() string
		for i := range 100 {
			last = b.peek("a", act{"pay", fmt.Sprint(i)})
		}
		seen := ""
		for range 180 {
			pass(10 * time.Second)
			seen += b.allProblems() + strings.Join(b.in.Status().Held, "")
		}
		want(t, "the last answer", last(), stillWaits)
		wantIn(t, "the problems in half an hour", seen, "Account/a")
	})
}

func TestHoldIsWarnedOfWhileTheAppsTimeLags(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		app := stepsApp(slowService(10*time.Minute, nil), relaying(), entity.Applies[credit]())
		app.FollowSources = true
		b.config = func(cfg *sheaf.Config) { cfg.Epoch = time.Second }
		b.open(app)
		_, err := b.in.Attach(t.Context(), "log", endlessLog{entity.Telling("a", credit{1})})
		must(t, err)
		answer := b.peek("a", act{"pay", "x"})
		pass(5 * time.Minute)
		wantIn(t, "the problems", b.allProblems(), `holds entity "Account/a"`)
		pass(5*time.Minute + 3*time.Second)
		want(t, "the answer", answer(), "ok")
	})
}

func TestHoldEndsAfterTheClockIsSetBack(t *testing.T) {
	for _, how := range []string{"wait", "interrupt"} {
		t.Run(how, func(t *testing.T) {
			objects := map[string][]byte{}
			app := func(takes time.Duration) bankApp {
				s := &service{behave: func(ctx context.Context, _ string, _ int) (string, error) {
					select {
					case <-time.After(takes):
						return "ok", nil
					case <-ctx.Done():
						return "", ctx.Err()
					}
				}}
				return stepsApp(s, repertoire{"do": func(t *entity.Turn, a *Account, _ string) (string, error) {
					if err := t.Sleep(time.Second); err != nil {
						return "", err
					}
					got, err := entity.CallStep(t, payment{"x"}).Stays().Wait()
					a.Results = append(a.Results, fmt.Sprint(got, err))
					return "", nil
				}})
			}
			withNewClock(t, objects, func(t *testing.T, b *branch) {
				pass(365 * 24 * time.Hour)
				b.open(app(time.Hour))
				b.giveUpOn("a", act{Name: "do"})
			})
			withNewClock(t, objects, func(t *testing.T, b *branch) {
				pass(time.Hour)
				o, back := operator{b}, &repair.Repair{Kind: repair.SetBack, Time: vnode.MillisOf(time.Now())}
				examined, err := back.Examined(t.Context(), b.objects, o.store().Newest)
				must(t, err)
				o.amend(examined.Apply)
				b.open(app(time.Second))
				pass(time.Second)
				if how == "interrupt" {
					b.halt("a")
				} else {
					b.peek("a", write("queued"))
				}
				pass(2 * time.Minute)
				want(t, "the pending items", len(o.items("a")), 0)
			})
		})
	}
}

func TestCycleIsFoundBehindManyQueuedSteps(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		all := relaying()
		b.open(stepsApp(nil, all))
		all["slow relay"] = func(t *entity.Turn, a *Account, arg string) (string, error) {
			_ = t.Sleep(5 * time.Second)
			return act{"relay", arg}.Answer(t, a)
		}
		c := b.peek("c", act{"slow relay", "hot:0s"})
		hot := b.peek("hot", act{"relay", "c:0s"})
		var callers sync.WaitGroup
		for i := range 300 {
			callers.Go(func() { _, _ = b.ask(fmt.Sprint(i), act{"relay", "hot:0s"}) })
		}
		began := time.Now()
		for c() == stillWaits && hot() == stillWaits && time.Since(began) < time.Hour {
			pass(time.Second)
		}
		if took := time.Since(began); took > 10*time.Second {
			t.Error("the cycle has lasted", took)
		}
	})
}
