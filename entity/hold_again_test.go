package entity_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

func TestCommandsWithoutACallerGiveWayAndKeepTheirOrder(t *testing.T) {
	const transfers = 60
	for _, c := range []struct{ accounts, hops int }{{2, 1}, {6, 2}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				// The argument has the accounts that are still to be passed, and then a number.
				app := stepsApp(nil, repertoire{"hop": func(t *entity.Turn, a *Account, arg string) (string, error) {
					way := strings.Fields(arg)
					if len(way) == 1 {
						a.Cents++
						return "", nil
					}
					if len(way) > c.hops {
						a.Results = append(a.Results, way[c.hops])
						_, _ = entity.AskStep(t, "rates", Balance{}).Stays().Wait() // a read is no effect
					}
					return entity.AskStep(t, way[0], act{"hop", strings.Join(way[1:], " ")}).Stays().Wait()
				}})
				b.open(app)
				dice := rand.New(rand.NewPCG(1, 2))
				for n := range transfers {
					way := dice.Perm(c.accounts)
					arg := fmt.Sprintf("%s %03d", strings.Trim(fmt.Sprint(way[1:c.hops+1]), "[]"), n)
					_, err := b.sender.Send(t.Context(), entity.Telling(fmt.Sprint(way[0]), act{"hop", arg}))
					must(t, err)
				}
				must(t, b.sender.Flush(t.Context()))
				b.restart(app, 0)
				pass(time.Minute)

				made, arrived := 0, 0
				for id := range c.accounts {
					a := b.account(fmt.Sprint(id))
					want(t, "the order is kept", slices.IsSorted(a.Results), true)
					made += len(a.Results)
					arrived += a.Cents
				}
				want(t, "made and arrived", [2]int{made, arrived}, [2]int{transfers, transfers})
			})
		})
	}
}

func TestProducerLearnsOfARejectionThatHasWaited(t *testing.T) {
	for name, do := range map[string]func(*entity.Turn) error{
		"queued":         func(*entity.Turn) error { return errFunds },
		"after a step":   refusedStep,
		"step to itself": func(t *entity.Turn) error { return awaitStep(t, t.ID(), credit{1}) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(methodApp(do))
				b.peek("a", act{"nap", "3s"})
				_, err := b.sender.Send(t.Context(), entity.Telling("a", act{Name: "do"}))
				must(t, err)
				pass(5 * time.Second)
				err = b.sender.Flush(t.Context())
				if _, is := errors.AsType[*sheaf.RejectedError](err); !is {
					t.Errorf("got %v from Flush, want a RejectedError", err)
				}
			})
		})
	}
}

type (
	returnKinds struct {
		Account *Account
		Return  *Return
	}
	Return struct{ Saga saga.State }
)

// The books refuse a note until the test opens them. Before that the state changes and changes back,
// and the release converts the requests.
func TestRetryOfASagaCountsEachEffectOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &service{behave: func(_ context.Context, _ string, try int) (string, error) {
			if try > 1 {
				return "", entity.Final(errors.New("409: a duplicate"))
			}
			return "paid", nil
		}}
		var unit atomic.Int32
		acts := repertoire{
			"refund": func(t *entity.Turn, a *Account, _ string) (string, error) {
				_ = addStock(t, int(unit.Load())+a.Cents)
				memo := fmt.Sprint(entity.Remember(t, rand.Int()), t.Now())
				if _, err := entity.CallStep(t, payment{memo}).Stays().Wait(); err != nil {
					return "", err
				}
				return "", awaitStep(t, "books", act{Name: "note"})
			},
			"note": func(_ *entity.Turn, a *Account, _ string) (string, error) {
				if a.Cents == 0 {
					return "", errFunds
				}
				return "", nil
			},
		}
		open := func(version int, more ...entity.Part) *entity.Instance[returnKinds] {
			unit.Store(int32(version))
			returns := saga.New(time.Hour,
				saga.Tell("pay",
					func(Return) entity.Event { return entity.Telling("a", write("paid")) },
					func(Return) entity.Event { return entity.Telling("a", act{Name: "refund"}) }),
				saga.Wait[Return]("shipped", time.Second))
			app := entity.NewApp[returnKinds]("shop", append(more, returns, entity.Provide(acts),
				entity.Answers[act](), entity.Applies[credit](), entity.Calls(s.pay, entity.CallLimits{}))...)
			app.Version = version
			in, err := sheaf.Open(b.context(), b.settings(), app)
			must(t, err)
			return in
		}

		ctx, in := t.Context(), open(1)
		must(t, entity.Tell(ctx, in, "1", saga.Start[Return]{}))
		for _, cents := range []int{7, -7} {
			pass(40 * time.Second)
			must(t, entity.Tell(ctx, in, "a", credit{cents}))
		}
		must(t, in.Close(ctx))
		in = open(2, entity.MigrateFrom[credit](1, func(c credit) credit { return credit{2 * c.Cents} }))
		defer in.Close(ctx)
		must(t, entity.Tell(ctx, in, "books", credit{1}))
		soon, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		_, err := saga.Result[Return](soon, in, "1")
		want(t, "the saga is undone", errors.Is(err, saga.ErrUndone), true)

		stock, _ := entity.Get[Account](ctx, in, "stock")
		ids, _ := s.counts()
		want(t, "the stock, and the ids of calls", [2]int{stock.Cents, ids}, [2]int{1, 1})
	})
}

// A slow bank times out once. The books refuse their note until the test opens them.
func TestRetryOfASagaFollowsItsWayAfterATimeout(t *testing.T) {
	for _, way := range []string{"falls back", "voids and falls back", "undoes"} {
		t.Run(way, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				var wasSlow atomic.Bool
				pay := func(ctx context.Context, _ string, _ payment) (string, error) {
					if !wasSlow.Swap(true) {
						<-ctx.Done()
					}
					return "", ctx.Err()
				}
				refund := func(t *entity.Turn, _ *Account, _ string) (string, error) {
					if way == "undoes" {
						_ = errorOf(claimStock(t, "stock"))
					} else {
						_ = addStock(t, 1)
					}
					var void func()
					if way != "falls back" {
						void = func() { entity.CallStep(t, payment{"void"}) }
					}
					_, err := entity.CallStep(t, payment{"slow"}).Undo(void).Within(time.Second).Wait()
					if err != nil && way != "undoes" {
						_, err = entity.CallStep(t, payment{"other"}).Stays().Wait()
					}
					return "", errors.Join(err, awaitStep(t, "books", act{Name: "note"}))
				}
				note := func(_ *entity.Turn, a *Account, _ string) (string, error) {
					if a.Cents == 0 {
						return "", errFunds
					}
					return "", nil
				}
				returns := saga.New(time.Hour,
					saga.Tell("pay",
						func(Return) entity.Event { return entity.Telling("a", write("paid")) },
						func(Return) entity.Event { return entity.Telling("a", act{Name: "refund"}) }),
					saga.Wait[Return]("shipped", time.Second))
				in, err := sheaf.Open(b.context(), b.settings(), entity.NewApp[returnKinds]("shop", returns,
					entity.Provide(repertoire{"refund": refund, "note": note}),
					entity.Answers[act](), entity.Applies[credit](), entity.Calls(pay, entity.CallLimits{})))
				must(t, err)
				ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
				defer cancel()
				defer in.Close(ctx)

				must(t, entity.Tell(ctx, in, "1", saga.Start[Return]{}))
				pass(40 * time.Second)
				must(t, entity.Tell(ctx, in, "books", credit{1}))
				_, err = saga.Result[Return](ctx, in, "1")
				want(t, "the saga is undone", errors.Is(err, saga.ErrUndone), true)
				stock, _ := entity.Get[Account](ctx, in, "stock")
				want(t, "the stock", stock.Cents, 1)
			})
		})
	}
}

// The books refuse each claim until the test gives them a cent, and the account b refuses for ever.
func TestRetryOfASagaFollowsItsWayAfterAFailure(t *testing.T) {
	book := func(t *entity.Turn) error {
		_, err := entity.AskStep(t, "books", claim{Cents: 1, Limit: -1}).Stays().Wait()
		return err
	}
	decline := func(t *entity.Turn) error { return awaitStep(t, "b", act{Name: "decline"}) }
	fallBack := func(t *entity.Turn) {
		if decline(t) != nil {
			_, _ = entity.CallStep(t, payment{"quick"}).Stays().Wait()
		}
	}
	for name, c := range map[string]struct {
		calls int
		steps func(*entity.Turn) error
	}{
		"falls back": {1, func(t *entity.Turn) error {
			fallBack(t)
			return book(t)
		}},
		"falls back, and has an error of its own": {1, func(t *entity.Turn) error {
			fallBack(t)
			if book(t) != nil {
				return errHalted
			}
			return nil
		}},
		"has a slow fallback, and returns the first error": {1, func(t *entity.Turn) error {
			first := decline(t)
			if _, err := entity.CallStep(t, payment{"slow"}).Stays().Within(time.Second).Wait(); err != nil {
				return first
			}
			return nil
		}},
		"falls back twice, and returns the first error": {1, func(t *entity.Turn) error {
			first := decline(t)
			_, _ = entity.CallStep(t, payment{"quick"}).Stays().Wait()
			if book(t) != nil {
				return first
			}
			return nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				stock, calls := b.compensate("refund", c.steps)
				want(t, "the stock", stock, 1)
				want(t, "the ids of calls", calls, c.calls)
			})
		})
	}
}

// A question whose reply changes its meaning gets another name.
func TestMigrationWaitsForAPlainReplyOnlyIfItsQuestionIsRenamed(t *testing.T) {
	type balanceInCents struct{ Balance }
	inBubble(t, func(t *testing.T, b *branch) {
		buy := func(t *entity.Turn) error {
			_, _ = entity.AskStep(t, "prices", Balance{}).Stays().Wait()
			return t.Sleep(20 * time.Second)
		}
		buyInCents := func(t *entity.Turn) error {
			_, _ = entity.AskStep(t, "prices", balanceInCents{}).Stays().Wait()
			return t.Sleep(20 * time.Second)
		}
		migration := entity.MigrateFrom[Account](1, func(a Account) Account { return a })
		b.open(buying(1, buy))
		b.peek("a", act{Name: "buy"})

		renamed := buying(2, buyInCents, migration, entity.Answers[balanceInCents]())
		wantIn(t, "the refusal", fmt.Sprint(b.tryOpen(renamed)), "Account/a", "Balance", "cannot follow")
		b.restart(buying(2, buy, migration), 0)
	})
}

// Of a and b, one gives way after ten seconds. Each has a timer at five, and a step after that in its queue.
func TestGivingWayLetsNoStepOvertakeATimer(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"arm": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.SendAfter(t, 5*time.Second, t.ID(), write("closed"))
			return "", nil
		}, "bid": func(t *entity.Turn, _ *Account, to string) (string, error) {
			_ = t.Sleep(10 * time.Second)
			return "", awaitStep(t, to, write("bid"))
		}}))
		for id, other := range map[string]string{"a": "b", "b": "a"} {
			b.do(entity.Telling(id, act{Name: "arm"}))
			_, err := b.sender.Send(t.Context(), entity.Telling(id, act{"bid", other}))
			must(t, err)
		}
		pass(30 * time.Second)
		b.wantResults("a", "closed, bid")
		b.wantResults("b", "closed, bid")
	})
}
