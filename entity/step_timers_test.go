//go:build slow

package entity_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

func TestCancelledTimerKeepsItsNumber(t *testing.T) {
	for _, what := range []string{"timer", "call"} {
		t.Run(what, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(stepsApp(nil, repertoire{"do": func(t *entity.Turn, _ *Account, _ string) (string, error) {
					if what == "timer" {
						timer := entity.SendAfter(t, time.Hour, t.ID(), write("expired"))
						_, _ = entity.AskStep(t, "shop", write(fmt.Sprint(timer))).Stays().Wait()
						t.Cancel(timer)
					} else {
						entity.Call(t, payment{"x"})
						id := t.CallID()
						_, _ = entity.AskStep(t, "shop", write(id)).Stays().Wait()
						t.CancelCall(id)
					}
					return entity.AskStep(t, "shop", write("done")).Stays().Wait()
				}}))
				answer := b.peek("a", act{Name: "do"})
				pass(5 * time.Minute)
				want(t, "the answer", answer(), "done")
				want(t, "the problems", b.problems(), "")
			})
		})
	}
}

func TestCancelledTimerDoesNotLeaveDuringAHold(t *testing.T) {
	for _, branches := range []bool{true, false} {
		t.Run(fmt.Sprint("branches ", branches), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(stepsApp(slowService(10*time.Second, nil), repertoire{
					"reserve": func(t *entity.Turn, a *Account, _ string) (string, error) {
						a.Standing = entity.SendAfter(t, 5*time.Second, "stock", write("released"))
						return "", nil
					},
					"checkout": func(t *entity.Turn, a *Account, _ string) (string, error) {
						if !t.Cancel(a.Standing) && branches {
							return "too late", nil
						}
						return entity.CallStep(t, payment{"x"}).Stays().Wait()
					},
				}))
				b.do(entity.Telling("a", act{Name: "reserve"}))
				answer := b.peek("a", act{Name: "checkout"})
				pass(5 * time.Minute)
				want(t, "the answer", answer(), "ok")
				b.wantResults("stock", "")
				want(t, "the problems", b.problems(), "")
			})
		})
	}
}

type cancelsTimer struct{}

func (cancelsTimer) Passes() {}
func (cancelsTimer) Apply(t *entity.Turn, a *Account) error {
	t.Cancel(a.Standing)
	return nil
}

func TestPassingCommandCannotCancelATimer(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(slowService(10*time.Second, nil), repertoire{
			"reserve": func(t *entity.Turn, a *Account, _ string) (string, error) {
				a.Standing = entity.SendAfter(t, time.Hour, t.ID(), write("released"))
				return "", nil
			},
			"checkout": func(t *entity.Turn, a *Account, _ string) (string, error) {
				if !t.Cancel(a.Standing) {
					return "too late", nil
				}
				return entity.CallStep(t, payment{"x"}).Stays().Wait()
			},
		}, entity.Applies[cancelsTimer]()))
		b.do(entity.Telling("a", act{Name: "reserve"}))
		answer := b.peek("a", act{Name: "checkout"})
		wantIn(t, "the error", fmt.Sprint(entity.Tell(t.Context(), b.in, "a", cancelsTimer{})), "cancel its timers")
		pass(5 * time.Minute)
		want(t, "the answer", answer(), "ok")
	})
}

func TestEqualCallsOfAHolderHaveTheirOwnIDs(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := slowService(0, nil)
		all := relaying()
		all["begin"] = func(t *entity.Turn, _ *Account, _ string) (string, error) {
			return "", entity.Repeat(t, "job", entity.Schedule{Cron: eachMinute}, act{"both", "x"})
		}
		all["both"] = func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.Call(t, payment{"x"})
			_, _ = entity.CallStep(t, payment{"x"}).Stays().Wait()
			_, _ = entity.AskStep(t, "b", act{"pay", "x"}).Stays().Wait()
			_, _ = entity.AskStep(t, "b", act{"pay", "x"}).Stays().Wait()
			entity.Call(t, payment{"x"})
			return entity.CallStep(t, payment{"x"}).Stays().Wait()
		}
		b.open(stepsApp(s, all))
		b.do(entity.Telling("a", act{Name: "begin"}))
		until(3, 30)
		calls, tries := s.counts()
		want(t, "the calls and tries", fmt.Sprint(calls, tries), "18 18")
	})
}

type (
	tripKinds struct {
		Account *Account
		Trip    *Trip
	}
	Trip struct{ Saga saga.State }
)

func inSagaLab(t *testing.T, all repertoire, trips entity.Part, test func(*testing.T, *entity.Instance[tripKinds])) {
	synctest.Test(t, func(t *testing.T) {
		app := entity.NewApp[tripKinds]("trips", trips,
			entity.Answers[act](), entity.Answers[cutShort](), entity.Provide(all))
		app.Errors = []error{errFunds, errHalted}
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.InProcess(), Epoch: 100 * time.Millisecond}, app)
		must(t, err)
		defer func() { must(t, in.Close(context.Background())) }()
		test(t, in)
	})
}

func TestStepDoesNotWaitForTheStartOfASaga(t *testing.T) {
	all := repertoire{"approve": func(t *entity.Turn, _ *Account, _ string) (string, error) {
		_, err := entity.TellStep(t, "typo", saga.Signal[Trip]{Step: "approval"}).Stays().Wait()
		return "approved", err
	}}
	inSagaLab(t, all, saga.New(time.Hour, saga.Wait[Trip]("approval", time.Hour)),
		func(t *testing.T, in *entity.Instance[tripKinds]) {
			_, err := entity.Ask(t.Context(), in, "a", act{Name: "approve"})
			want(t, "ErrNotFound", errors.Is(err, entity.ErrNotFound), true)
		})
}

// The payment is in the log before the order's time is up, and queues in its account.
func TestTimersWaitUpToAMinuteForAQueuedEvent(t *testing.T) {
	for hold, results := range map[string]string{"40s": "paid, expired", "80s": "expired, paid"} {
		t.Run(hold, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				app := stepsApp(nil, repertoire{"place": func(t *entity.Turn, _ *Account, _ string) (string, error) {
					entity.SendAfter(t, 10*time.Second, t.ID(), write("expired"))
					return "", nil
				}, "pay": func(t *entity.Turn, _ *Account, _ string) (string, error) {
					entity.Send(t, "order", write("paid"))
					return "", nil
				}})
				app.FollowSources = true
				b.config = func(cfg *sheaf.Config) { cfg.Epoch = time.Second }
				b.open(app)
				_, err := b.in.Attach(t.Context(), "log", &backlog{[]entity.Event{
					entity.Telling("order", act{Name: "place"}),
					entity.Telling("a", act{"nap", hold}),
					entity.Telling("a", act{Name: "pay"}),
				}})
				must(t, err)
				pass(90 * time.Second)
				b.wantResults("order", results)
			})
		})
	}
}
