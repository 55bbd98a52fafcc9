//go:build slow

package entity_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// payOut sends a note to an entity whose id depends on the time.
type payOut struct{ Cents int }

func (c payOut) Apply(t *entity.Turn, a *Account) error {
	a.Cents -= c.Cents
	month := t.ID() + "/" + t.Now().UTC().Format("2006-01")
	entity.Send(t, month, note{fmt.Sprintf("paid %d, left %d", c.Cents, a.Cents)})
	return nil
}

func directApp() bankApp {
	more := []entity.Part{entity.Applies[credit](), entity.Applies[payOut]()}
	app := entity.NewApp[Bank]("bank", append(parts(&service{}, entity.CallLimits{}), more...)...)
	app.Errors = []error{errFunds}
	return app
}

func has(cents int) func(*Account) bool { return func(a *Account) bool { return a.Cents == cents } }

func TestInstanceTellsAsksGetsAndAwaits(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(directApp())
		ctx, in := t.Context(), b.in
		_, err := entity.Get[Account](ctx, in, "ann")
		want(t, "no account is found", errors.Is(err, entity.ErrNotFound), true)
		for range 2 {
			must(t, entity.TellOnce(ctx, in, sheaf.Once{ID: "first"}, "ann", credit{5}))
		}
		err = entity.TellOnce(ctx, in, sheaf.Once{ID: "first"}, "ann", credit{6})
		want(t, "the id is reused", errors.Is(err, sheaf.ErrIDReused), true)
		err = entity.Tell(ctx, in, "ann", Transfer{To: "bob", Cents: 6})
		want(t, "the refusal", errors.Is(err, errFunds), true)
		balance, err := entity.Ask(ctx, in, "ann", Balance{})
		want(t, "the balance", fmt.Sprint(balance, err), "5 <nil>")

		// A wait begins before its entity exists, or ends with it.
		must(t, entity.Tell(ctx, in, "ann", Transfer{To: "bob", Cents: 2, After: time.Minute}))
		bob, err := entity.Await(ctx, in, "bob", func(a *Account) bool { return a.Cents > 0 })
		want(t, "Bob", fmt.Sprint(bob.Cents, err), "2 <nil>")
		must(t, entity.Tell(ctx, in, "bob", Shut{}))
		_, err = entity.Await(ctx, in, "bob", has(0))
		must(t, err)

		soon, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err = entity.Await(soon, in, "ann", has(99))
		want(t, "the wait has timed out", errors.Is(err, context.DeadlineExceeded), true)
		want(t, "the error names the entity", strings.Contains(fmt.Sprint(err), "Account/ann"), true)
		_, err = entity.Get[service](ctx, in, "ann")
		want(t, "a type that is no kind is refused", err != nil, true)
		time.AfterFunc(time.Second, func() { _ = in.Close(context.Background()) })
		_, err = entity.Await(ctx, in, "ann", has(99))
		want(t, "a wait ends with its instance", errors.Is(err, sheaf.ErrClosed), true)
	})
}

func TestAwaitReturnsOnlyWhatIsSealed(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		faults := backendtest.NewFaults(b.objects, 1)
		b.objects = faults
		b.open(directApp())
		outage := faults.Add(backendtest.Rule{Op: backendtest.Create, Err: backend.ErrUnknown})
		_, err := b.sender.Send(t.Context(), entity.Telling("ann", credit{1}))
		must(t, err)
		soon, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		_, err = entity.Await(soon, b.in, "ann", has(1))
		want(t, "the wait outlasts the outage", errors.Is(err, context.DeadlineExceeded), true)
		faults.Remove(outage)
		_, err = entity.Await(t.Context(), b.in, "ann", has(1))
		must(t, err)
	})
}

func TestAwaitReadsTheStoreOnlyForAnEntityThatAlwaysChanges(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		faults := backendtest.NewFaults(b.objects, 1)
		b.objects = faults
		b.open(directApp())
		send := func() {
			_, err := b.sender.Send(t.Context(), entity.Telling("ann", credit{1}))
			must(t, err)
		}
		b.do(entity.Telling("ann", credit{1}))

		// The second change has just missed a slow epoch. A read from the store would find the first.
		slow := faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: 1500 * time.Millisecond})
		send()
		pass(200 * time.Millisecond)
		send()
		looks := 0
		ann, err := entity.Await(t.Context(), b.in, "ann", func(a *Account) bool {
			looks++
			return a.Cents == 3
		})
		want(t, "the looks, the cents and the error", fmt.Sprint(looks, ann.Cents, err), "2 3 <nil>")
		faults.Remove(slow)

		faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: 200 * time.Millisecond})
		ended := make(chan error, 1)
		go func() {
			_, err := entity.Await(t.Context(), b.in, "ann", func(a *Account) bool { return a.Cents > 5 })
			ended <- err
		}()
		for range 100 {
			send()
			pass(50 * time.Millisecond)
		}
		want(t, "the wait has ended during the changes", len(ended), 1)
		must(t, <-ended)
	})
}

func TestInstanceKeepsOneNameThroughRestartsAndRegainsIt(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.config = func(c *sheaf.Config) { c.Names = 2 } // the sender has the other
		for range 4 {
			b.open(directApp())
			must(t, entity.Tell(t.Context(), b.in, "ann", credit{1}))
			b.crash()
		}
		b.open(directApp())
		must(t, entity.Tell(t.Context(), b.in, "ann", credit{1}))
		_, err := b.in.Producer(t.Context(), "instance:local")
		must(t, err)
		must(t, entity.Tell(t.Context(), b.in, "ann", credit{1}))
		want(t, "the cents", b.account("ann").Cents, 6)
	})
}

func TestEveryMemberReachesEveryEntity(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), sheaftest.NewCluster(t, directApp(), 3)
		for n := range 9 {
			must(t, entity.Tell(ctx, c.Member(n%3), "ann", credit{1}))
			ann, err := entity.Get[Account](ctx, c.Member((n+1)%3), "ann")
			want(t, "Ann at another member", fmt.Sprint(ann.Cents, err), fmt.Sprint(n+1, nil))
		}

		// The waits outlast the owners of some of their entities.
		ended, in := make(chan error), c.Member(2)
		for n := range 9 {
			must(t, entity.Tell(ctx, in, "ann", Transfer{To: fmt.Sprint(n), Cents: 1, After: 5 * time.Second}))
			go func() {
				_, err := entity.Await(ctx, in, fmt.Sprint(n), has(1))
				ended <- err
			}()
		}
		c.Crash(0)
		for range 9 {
			must(t, <-ended)
		}
	})
}

func TestHistoryOfTheManual(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(directApp())
		b.do(entity.Telling("ann", credit{9}), entity.Telling("ann", payOut{2}), entity.Telling("ann", payOut{3}))
		month, err := entity.Await(t.Context(), b.in, "ann/2000-01", func(l *Ledger) bool { return len(l.Lines) == 2 })
		want(t, "the month", fmt.Sprint(month.Lines, err), "[paid 2, left 7 paid 3, left 4] <nil>")
	})
}
