package relied

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/vnode"
)

// deliver holds its account for one call, as that of a webhook does.
type deliver struct{}

func (deliver) Apply(t *entity.Turn, a *Account) error {
	_, err := entity.CallStep(t, charge{}).Wait()
	a.Cents++
	return err
}

type broadcast struct{ Messages int }

func (c broadcast) Apply(t *entity.Turn, _ *Order) error {
	for range c.Messages {
		entity.Send(t, "hook", deliver{})
	}
	return nil
}

// relay gives an order a status after a delay, or else at once.
type relay struct {
	To, Status string
	After      time.Duration
}

func (c relay) Apply(t *entity.Turn, _ *Account) error {
	if c.After == 0 {
		entity.Send(t, c.To, mark{c.Status})
	} else {
		entity.SendAfter(t, c.After, c.To, mark{c.Status})
	}
	return nil
}

type nap struct{ For time.Duration }

func (c nap) Apply(t *entity.Turn, _ *Account) error { return t.Sleep(c.For) }

// webhooks returns an app in which each delivery takes some time.
func webhooks(takes time.Duration) application {
	post := func(ctx context.Context) error { return work(ctx, takes) }
	return newApp(entity.Applies[deliver](), entity.Applies[broadcast](), entity.Applies[relay](), entity.Applies[nap](),
		bank(entity.CallLimits{Timeout: time.Hour}, post))
}

// The manual lets a topic queue 100,000 commands for one entity before its other keys wait.
func TestBurstForOneSlowWebhookDelaysNoOtherKeyOfItsTopic(t *testing.T) {
	opposed(t, "the callers of that entity must get their turn, as with v0.6.0")
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), webhooks(time.Second/2))
		attach(t, in, append(times(3000, entity.Telling("hook", deliver{})), entity.Telling("17", mark{"paid"}))...)
		wantAtMost(t, "the wait of the order", awaitStatus(t, in, "17", "paid"), 10*time.Second)
	})
}

func TestDeadWebhookDelaysNoOtherKeyOfItsTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), webhooks(time.Hour))
		attach(t, in, append(times(3000, entity.Telling("hook", deliver{})), entity.Telling("17", mark{"paid"}))...)
		wantAtMost(t, "the wait of the order", awaitStatus(t, in, "17", "paid"), 10*time.Second)
	})
}

// The program has no source, and no FollowSources. One entity sends another a burst.
func TestBurstBetweenTwoEntitiesDelaysNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), webhooks(time.Second/2))
		must(t, entity.Tell(t.Context(), in, "news", broadcast{1500}))
		pass(5 * time.Second)

		began := time.Now()
		must(t, entity.Tell(t.Context(), in, "ann", relay{To: "17", Status: "paid"}))
		must(t, entity.Tell(t.Context(), in, "ann", relay{To: "18", Status: "late", After: time.Second}))
		wantAtMost(t, "the wait of the callers", time.Since(began), time.Second)
		wantAtMost(t, "the wait for a sent command", awaitStatus(t, in, "17", "paid"), 2*time.Second)
		wantAtMost(t, "the wait for a timer", awaitStatus(t, in, "18", "late"), 3*time.Second)

		began = time.Now()
		send(t, in, entity.Telling("19", mark{"paid"}))
		wantAtMost(t, "the wait of a producer", time.Since(began), 2*time.Second)
	})
}

func TestProgramClosesInTimeBesideALongQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := webhooks(time.Second / 2)
		app.FollowSources = true
		in := open(t, inMemory(), app)
		attach(t, in, times(3000, entity.Telling("hook", deliver{}))...)
		pass(10 * time.Second)
		must(t, in.Flush(within(t, 5*time.Second)))
		must(t, in.Close(within(t, 15*time.Second)))
	})
}

// The manual lets timers wait for a queued event for up to a minute.
func TestAuctionClosesWithinAMinuteBesideALongQueue(t *testing.T) {
	opposed(t, "a timer must not cancel an order whose payment is in that queue")
	synctest.Test(t, func(t *testing.T) {
		app := webhooks(time.Second / 4)
		app.FollowSources = true
		in := open(t, inMemory(), app)
		auction := entity.Telling("ann", relay{To: "vase", Status: "sold", After: 10 * time.Second})
		attach(t, in, append(times(1, auction), times(1200, entity.Telling("hook", deliver{}))...)...)
		wantAtMost(t, "the end of the auction", awaitStatus(t, in, "vase", "sold"), 90*time.Second)
	})
}

// The holder sleeps for over a minute, but the payment comes when less than that is left.
func TestTimerWaitsForAPaymentBehindTheEndOfALongSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		app := webhooks(0)
		app.FollowSources = true
		in := open(t, inMemory(), app)
		source := attach(t, in,
			entity.Telling("till", nap{90 * time.Second}),
			entity.Telling("ann", relay{To: "17", Status: "expired", After: 70 * time.Second}))
		pass(time.Minute)
		source.add(entity.Telling("till", relay{To: "17", Status: "paid"}))
		awaitStatus(t, in, "17", "expired")
		if waited := time.Since(began); waited < 90*time.Second {
			t.Errorf("the timer has fired after %v, before the payment has had its turn", waited)
		}
	})
}

func TestTimerIsOnTimeWhileEachEventSendsACommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := webhooks(0)
		app.FollowSources = true
		in := open(t, inMemory(), app)
		source := attach(t, in, entity.Telling("ann", relay{To: "vase", Status: "sold", After: 5 * time.Second}))
		ctx := within(t, time.Minute)
		go func() {
			for work(ctx, 100*time.Millisecond) == nil {
				source.add(entity.Telling("bob", relay{To: "17", Status: "seen"}))
			}
		}()
		wantAtMost(t, "the end of the auction", awaitStatus(t, in, "vase", "sold"), 9*time.Second)
	})
}

// askRate is the command of an order that needs a shared entity.
type askRate struct{}

func (askRate) Apply(t *entity.Turn, o *Order) error {
	_, err := entity.TellStep(t, "rate", deposit{1}).Wait()
	o.Status = "priced"
	return err
}

// Such steps are queued in the state of the shared entity, which is written whole.
func TestStepsBehindADeadServiceCostFewBytes(t *testing.T) {
	opposed(t, "those steps must not stop the other keys of their topic")
	synctest.Test(t, func(t *testing.T) {
		const orders = 5000
		store := newBucket(t)
		app := newApp(entity.Applies[nap](), entity.Applies[askRate]())
		in := openWith(asStore(t, store), t, inMemory(), app)
		events := times(1, entity.Telling("rate", nap{time.Minute}))
		for i := range orders {
			events = append(events, entity.Telling(fmt.Sprint(i), askRate{}))
		}
		attach(t, in, events...)
		awaitStatus(t, in, fmt.Sprint(orders-1), "priced")
		pass(5 * time.Second)
		want(t, "the steps", balance(t, in, "rate"), orders)
		wantAtMost(t, "the kB written", written(store.Journal())/1000, 3*800)
	})
}

// queueDeposits leaves 50 deposits of one unit behind a sleep of a minute, in an account of dollars.
func queueDeposits(t *testing.T, cfg sheaf.Config) *instance {
	in := open(t, cfg, newApp(entity.Applies[nap](), entity.Applies[inDollars]()))
	send(t, in, entity.Telling("ann", inDollars{}), entity.Telling("ann", nap{time.Minute}))
	send(t, in, times(50, entity.Telling("ann", deposit{1}))...)
	return in
}

type inDollars struct{}

func (inDollars) Apply(_ *entity.Turn, a *Account) error {
	a.Currency = "USD"
	return nil
}

func TestCopyByScanAndImportAppliesALongQueueOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := scanAll(t, queueDeposits(t, inMemory()))
		states := func(yield func(sheaf.Imported[string, entity.State[kinds]], error) bool) {
			for _, x := range all {
				if len(x.State.Pending) > 0 {
					x.WakeAt = time.Now()
				}
				if !yield(x, nil) {
					return
				}
			}
		}
		cfg := onDisk(t.TempDir())
		app := newApp(entity.Applies[nap](), entity.Applies[inDollars]())
		must(t, sheaf.Import(t.Context(), cfg, app, states, nil))
		in := open(t, cfg, app)
		pass(2 * time.Minute)
		want(t, "the cents", balance(t, in, "ann"), 50)
	})
}

// depositYen is what a migration makes of a deposit in an account of another currency.
type depositYen struct{ Cents int }

func (c depositYen) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += 100 * c.Cents
	return nil
}

// centsAfterMigration deploys an App.Migrate beside queueDeposits. If Open refuses that, the pipeline lets
// the old release run on, and tries again two minutes later.
func centsAfterMigration(t *testing.T, convert func(*entity.State[kinds]) error) (cents, deploys int) {
	cfg := onDisk(t.TempDir())
	must(t, queueDeposits(t, cfg).Close(t.Context()))
	next := newApp(entity.Applies[nap](), entity.Applies[inDollars](), entity.Applies[depositYen]())
	next.Version = 1
	next.Migrate = func(_ int, data []byte) (s entity.State[kinds], _ error) {
		if err := vnode.DefaultCodec[entity.State[kinds]]().Decode(data, &s); err != nil {
			return s, err
		}
		err := convert(&s)
		return s, err
	}

	deploys = 1
	in, err := sheaf.Open(t.Context(), cfg, next)
	if err == nil {
		defer kill(in)
	} else {
		t.Log(err)
		old := open(t, cfg, newApp(entity.Applies[nap](), entity.Applies[inDollars]()))
		pass(2 * time.Minute)
		must(t, old.Close(t.Context()))
		in = open(t, cfg, next)
		deploys++
	}
	pass(2 * time.Minute)
	return balance(t, in, "ann"), deploys
}

func TestMigrationThatRefusesAZeroStateKeepsALongQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addBonus := func(s *entity.State[kinds]) error {
			if a := s.Of.Account; a != nil && a.Currency == "" {
				return errors.New("an account without a currency")
			} else if a != nil {
				a.Cents += 1000
			}
			return nil
		}
		cents, deploys := centsAfterMigration(t, addBonus)
		want(t, "the cents", cents, 1050)
		want(t, "the deploys", deploys, 1)
	})
}

// toYen converts only accounts without a currency, and none of these has a long queue.
func toYen(s *entity.State[kinds]) error {
	for i, p := range s.Pending {
		if p.Name == "deposit" && s.Of.Account.Currency == "" {
			s.Pending[i].Name = "depositYen"
		}
	}
	return nil
}

func TestMigrationByTheStateLeavesTheQueueOfAnotherEntityAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cents, _ := centsAfterMigration(t, toYen)
		want(t, "the cents", cents, 50)
	})
}

func TestMigrationByTheStateIsDeployedBesideALongQueue(t *testing.T) {
	opposed(t, "a migration that converts all pending commands must get those of a long queue, as with v0.6.0")
	synctest.Test(t, func(t *testing.T) {
		_, deploys := centsAfterMigration(t, toYen)
		want(t, "the deploys", deploys, 1)
	})
}
