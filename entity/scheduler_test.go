package entity_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// hook is a request with a group of its own, if a test sets one.
type hook struct{ Host, Memo, Bug string }

func (c hook) CallGroup() string { return c.Host }

func (c hook) Done(t *entity.Turn, a *Account, result string, err error) {
	switch {
	case errors.Is(err, sheaf.ErrTooLarge):
		result = "too large"
	case errors.Is(err, entity.ErrGaveUp):
		result = "gave up"
	case err != nil:
		result = err.Error()
	}
	a.Cents++
	_ = Step{Name: result, Bug: c.Bug}.Apply(t, a) // it does not refuse
}

// deliver makes calls, and records the id of the last one if it is asked to.
type deliver struct {
	Hook   hook
	Times  int
	NoteID bool
}

func (c deliver) Apply(t *entity.Turn, a *Account) error {
	for range max(c.Times, 1) {
		entity.Call(t, c.Hook)
	}
	if c.NoteID {
		a.Results = append(a.Results, t.CallID())
	}
	return nil
}

// withdraw cancels a call.
type withdraw struct{ ID string }

func (c withdraw) Answer(t *entity.Turn, _ *Account) (bool, error) { return t.CancelCall(c.ID), nil }

// hosts stands for the receivers of hooks. It notes all tries.
type hosts struct {
	behave func(ctx context.Context, h hook) (string, error) // nil: each succeeds at once

	mu      sync.Mutex
	tries   []tried
	running int
	most    int
}

type tried struct {
	id, memo string
	number   int
	at       time.Time
}

func (s *hosts) take(ctx context.Context, id string, h hook) (string, error) {
	s.mu.Lock()
	s.tries = append(s.tries, tried{id, h.Memo, entity.Try(ctx), time.Now()})
	s.running++
	s.most = max(s.most, s.running)
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running--
	}()
	if s.behave == nil {
		return "", nil
	}
	return s.behave(ctx, h)
}

func (s *hosts) all() []tried {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.tries)
}

func (s *hosts) app(limits entity.CallLimits, more ...entity.Part) bankApp {
	return scriptApp(nil,
		append(more, entity.Applies[deliver](), entity.Answers[withdraw](), entity.Calls(s.take, limits))...)
}

func takes(d time.Duration) func(context.Context, hook) (string, error) {
	return func(ctx context.Context, _ hook) (string, error) {
		select {
		case <-time.After(d):
			return "", nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

func down(context.Context, hook) (string, error) { return "", errDown }

// deliverAll lets each of n entities make the calls of a command, and returns when that is sealed.
func (b *branch) deliverAll(n int, c deliver) {
	b.t.Helper()
	for i := range n {
		_, err := b.sender.Send(b.t.Context(), entity.Telling(fmt.Sprint(i), c))
		must(b.t, err)
	}
	must(b.t, b.sender.Flush(b.t.Context()))
}

// outcomes counts the calls whose Done has run.
func (b *branch) outcomes() (n int) {
	for _, s := range b.in.Scan(b.t.Context()).All() {
		if s.Of.Account != nil {
			n += s.Of.Account.Cents
		}
	}
	return n
}

func (b *branch) hooks() api.CallStatus {
	all := b.in.Status().Calls
	return all[slices.IndexFunc(all, func(c api.CallStatus) bool { return c.Type == "Account.hook" })]
}

func TestCallsThatWaitOrFailRewriteNothingAndGoOnAfterAStart(t *testing.T) {
	slowtest.Costly(t)
	for name, memory := range map[string]backend.Size{"in memory": 0, "in tables": 64 << 10} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				const n = 300
				b.config = func(cfg *sheaf.Config) { cfg.State.Memory = memory }
				s := &hosts{behave: down}
				b.open(s.app(entity.CallLimits{Parallel: 10}))
				b.deliverAll(n, deliver{Hook: hook{Memo: noise(2000)}})
				b.deliverAll(n/2, deliver{})
				pass(5 * time.Second)
				before := b.in.Status()
				pass(3 * time.Minute)
				want(t, "the epochs while calls fail", b.in.Status().Epoch, before.Epoch)
				want(t, "there are tables", before.Tables.IndexBytes > 0, memory > 0)
				st := b.hooks()
				want(t, "waiting, failing, the oldest", fmt.Sprint(st.Waiting, st.Failing, st.Oldest.Round(time.Second)),
					"450 450 3m5s")

				b.crash()
				s = &hosts{}
				b.open(s.app(entity.CallLimits{Parallel: 10}))
				pass(10 * time.Millisecond)
				want(t, "the outcomes and the tries", fmt.Sprint(b.outcomes(), len(s.all())), "450 450")
				want(t, "the status", b.hooks(), api.CallStatus{Type: "Account.hook", Tries: 450})
			})
		})
	}
}

func TestManyCallsKeepASoundServiceBusy(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	inBubble(t, func(t *testing.T, b *branch) {
		const n = 70_000
		var back atomic.Bool
		s := &hosts{behave: func(ctx context.Context, h hook) (string, error) {
			if !back.Load() {
				return "", errDown
			}
			return takes(10*time.Millisecond)(ctx, h)
		}}
		b.open(s.app(entity.CallLimits{}))
		b.deliverAll(n/10, deliver{Times: 10})
		pass(8 * time.Second)
		back.Store(true)
		pass(1500 * time.Millisecond) // it is work for 0.7 s, and the pauses are up to 16 s
		want(t, "the outcomes", b.outcomes(), n)
	})
}

func TestPausesGrowFromTheFailureAndSpreadOut(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: takes(time.Hour)}
		b.open(s.app(entity.CallLimits{Timeout: 30 * time.Second}))
		b.deliverAll(50, deliver{})
		pass(6 * time.Minute)
		last, seconds := map[string]time.Time{}, map[time.Time]bool{}
		for _, x := range s.all() {
			most := min(time.Second<<max(x.number-2, 0), 32*time.Second)
			if pause := x.at.Sub(last[x.id]) - 30*time.Second; x.number > 1 && (pause < most/2 || pause > most) {
				t.Fatalf("the pause before try %d is %v, want %v to %v", x.number, pause, most/2, most)
			}
			last[x.id] = x.at
			if x.number == 7 {
				seconds[x.at.Truncate(time.Second)] = true
			}
		}
		if len(seconds) < 10 {
			t.Errorf("the seventh tries of 50 calls fall into %d seconds", len(seconds))
		}
	})
}

func TestFunctionNamesItsNextPause(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: func(ctx context.Context, h hook) (string, error) {
			switch {
			case entity.Try(ctx) > 1:
				return "", nil
			case h.Memo == "limited":
				return "", fmt.Errorf("post: %w", entity.RetryAfter(errDown, 10*time.Minute))
			}
			return "", errDown
		}}
		b.open(s.app(entity.CallLimits{}))
		b.do(entity.Telling("limited", deliver{Hook: hook{Memo: "limited"}}))
		b.deliverAll(5, deliver{}) // their retries succeed, which cuts no named pause short
		pass(10*time.Minute - time.Second)
		want(t, "the outcomes before the end of the pause", b.outcomes(), 5)
		pass(time.Minute)
		want(t, "the outcomes and the tries", fmt.Sprint(b.outcomes(), len(s.all())), "6 12")
	})
}

func TestCallsThatWaitAreGivenUpInTime(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s, began := &hosts{behave: takes(time.Hour)}, time.Now()
		b.open(s.app(entity.CallLimits{Parallel: 10, Timeout: 7 * time.Second, GiveUpAfter: time.Minute}))
		b.deliverAll(500, deliver{})
		pass(59 * time.Second)
		want(t, "the outcomes before the time", b.outcomes(), 0)
		pass(9 * time.Second)
		want(t, "the outcomes", b.outcomes(), 500)
		b.wantResults("7", "gave up")
		want(t, "the last try began in time", s.all()[len(s.all())-1].at.Sub(began) <= time.Minute, true)
	})
}

func TestCallHasOneTryAtATimeAndKeepsALateResult(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: func(_ context.Context, h hook) (string, error) {
			if h.Memo == "deaf" {
				<-time.After(10 * time.Minute)
			}
			return "ok", nil
		}}
		b.open(s.app(entity.CallLimits{Parallel: 2}))
		b.do(entity.Telling("a", deliver{Hook: hook{Memo: "deaf"}}))
		pass(9 * time.Minute)
		b.do(entity.Telling("b", deliver{}))
		pass(time.Millisecond)
		b.wantResults("b", "ok")
		pass(time.Minute)
		b.wantResults("a", "ok")
		want(t, "the tries and the problems", fmt.Sprint(len(s.all()), b.problems()), "2")
	})
}

func TestDeadHostsLeaveSlotsToTheOthers(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: func(ctx context.Context, h hook) (string, error) {
			if h.Memo == "dead" {
				return takes(time.Hour)(ctx, h)
			}
			return "ok", nil
		}}
		b.open(s.app(entity.CallLimits{Parallel: 64}))
		for _, dead := range []struct{ hosts, calls int }{{1, 500}, {20, 50}} {
			b.deliverAll(dead.hosts, deliver{Hook: hook{Memo: "dead"}, Times: dead.calls})
			for i := range 10 {
				pass(17 * time.Second)
				id := fmt.Sprint("sound ", dead.hosts, i)
				b.do(entity.Telling(id, deliver{}))
				pass(time.Millisecond)
				b.wantResults(id, "ok")
			}
		}
	})
}

func TestRateAndGroupsBoundTheTries(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: takes(time.Second)}
		b.open(s.app(entity.CallLimits{PerGroup: 3}))
		b.deliverAll(30, deliver{Hook: hook{Host: "shared"}})
		b.do(entity.Telling("own", deliver{Times: 30}))
		pass(10*time.Second + time.Millisecond)
		want(t, "the outcomes, and the most tries at once", fmt.Sprint(b.outcomes(), s.most), "60 6")

		s = &hosts{}
		b.restart(s.app(entity.CallLimits{Rate: 20}), 0)
		b.deliverAll(100, deliver{})
		pass(2 * time.Second)
		want(t, "the tries of two seconds", len(s.all()), 41)
		pass(3 * time.Second)
		want(t, "the outcomes", b.outcomes(), 160)
	})
}

func TestCloseKeepsTheResultsOfTriesThatSucceed(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: func(ctx context.Context, h hook) (string, error) {
			if h.Memo == "deaf" {
				ctx = context.WithoutCancel(ctx)
				return takes(5*time.Second)(ctx, h)
			}
			return takes(time.Second)(ctx, h)
		}}
		b.open(s.app(entity.CallLimits{}))
		b.deliverAll(10, deliver{})
		b.deliverAll(10, deliver{Hook: hook{Memo: "deaf"}})
		pass(time.Millisecond)
		b.restart(s.app(entity.CallLimits{}), 0)
		pass(time.Minute)
		want(t, "the outcomes and the tries", fmt.Sprint(b.outcomes(), len(s.all())), "20 20")
	})
}

func TestFaultOfDoneRepeatsNoCall(t *testing.T) {
	slowtest.Costly(t)
	for name, bug := range map[string]func(*testing.T) string{"a panic": bugOf, "a hang": hangOf} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				s := &hosts{behave: func(_ context.Context, h hook) (string, error) {
					if h.Memo == "declined" {
						return "", entity.Final(errFunds)
					}
					return "receipt", nil
				}}
				b.open(s.app(entity.CallLimits{GiveUpAfter: time.Minute}))
				b.do(entity.Telling("a", deliver{Hook: hook{Bug: bug(t)}}))
				pass(time.Minute)
				b.do(entity.Telling("b", deliver{Hook: hook{Bug: bugOf(t), Memo: "declined"}}))
				pass(10 * time.Minute)
				wantIn(t, "the problems", b.problems(), "Account.hook", "waits in entity")
				wantWaiting(t, "the close", b.in.Close(t.Context()))
				mend(t)
				b.open(s.app(entity.CallLimits{}))
				pass(35 * time.Second)
				b.wantResults("a", "receipt")
				b.wantResults("b", errFunds.Error())
				want(t, "the tries and the problems", fmt.Sprint(len(s.all()), b.problems()), "2")
			})
		})
	}
}

func TestResultThatIsTooLargeIsAFinalFailure(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: func(context.Context, hook) (string, error) { return strings.Repeat("x", 600<<10), nil }}
		b.open(s.app(entity.CallLimits{}))
		b.do(entity.Telling("a", deliver{}))
		pass(time.Minute)
		b.wantResults("a", "too large")
		want(t, "the tries", len(s.all()), 1)
	})
}

func TestEntityCancelsItsCall(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &hosts{behave: takes(2 * time.Minute)}
		b.open(s.app(entity.CallLimits{Timeout: 4 * time.Minute}))
		b.do(entity.Telling("a", deliver{NoteID: true}), entity.Telling("a", deliver{NoteID: true}))
		pass(time.Second)
		ids := b.account("a").Results
		tried := []string{s.all()[0].id, s.all()[1].id} // in any order
		want(t, "the ids", fmt.Sprint(slices.Sorted(slices.Values(ids))), fmt.Sprint(slices.Sorted(slices.Values(tried))))
		for _, id := range ids {
			for _, wanted := range []bool{true, false} {
				ended, err := entity.Ask(t.Context(), b.sender, "a", withdraw{id})
				must(t, err)
				want(t, "the call was pending", ended, wanted)
			}
		}
		pass(6 * time.Minute)
		state, _ := b.state("Account/a")
		want(t, "tries, outcomes, what is pending",
			fmt.Sprint(len(s.all()), b.outcomes(), state.Pending.Len(), b.hooks().Running), "2 0 0 0")
	})
}

// relayed makes a call at once, one by a timer, and one through another entity.
type relayed struct{}

func (relayed) Apply(t *entity.Turn, _ *Account) error {
	entity.Call(t, hook{Memo: t.Now().String()})
	entity.Call(t, hook{})
	entity.SendAfter(t, time.Second, t.ID(), deliver{})
	entity.Send(t, "other", deliver{})
	entity.Send(t, "other", deliver{})
	return nil
}

func TestEventThatIsReadAgainMakesCallsWithTheSameIDs(t *testing.T) {
	t.Parallel()
	idsOf := func(name string, start time.Duration) (ids []string) {
		synctest.Test(t, func(t *testing.T) {
			pass(start)
			s := &hosts{}
			in, err := sheaf.Open(t.Context(), sheaf.Config{},
				s.app(entity.CallLimits{}, entity.Applies[relayed]()))
			must(t, err)
			log := &backlog{slices.Repeat([]entity.Event{entity.Telling("a", relayed{})}, 3)}
			_, err = in.Attach(t.Context(), name, log)
			must(t, err)
			pass(time.Minute)
			must(t, in.Close(t.Context()))
			for _, x := range s.all() {
				ids = append(ids, x.id)
			}
			pass(time.Second)
		})
		slices.Sort(ids)
		return slices.Compact(ids)
	}
	first := idsOf("orders", 0)
	want(t, "the different ids", len(first), 15)
	want(t, "the ids after a restore", fmt.Sprint(idsOf("orders", time.Hour)), fmt.Sprint(first))
	for _, id := range idsOf("other orders", 0) {
		want(t, "another source has an id of the first", slices.Contains(first, id), false)
	}
}
