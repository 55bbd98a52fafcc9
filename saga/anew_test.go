package saga_test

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
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	walletKinds struct {
		Purchase *Purchase
		Wallet   *Wallet
	}
	Purchase struct{ Saga saga.State }
	Wallet   struct{ Cents int }

	topUp      struct{ Cents int }
	fetchToken struct{ entity.Returns[int64] } // the result is the time of its issue
	redeem     struct{ Token int64 }
	showCents  struct{ Cents int }

	// giveBack needs a fresh token in each try, or else starts a step with the current balance.
	giveBack struct{ NeedsToken bool }
)

// booksOpen is when the books begin to take commands, in a bubble.
func booksOpen() time.Time { return time.Date(2000, 1, 1, 0, 5, 0, 0, time.UTC) }

func (c topUp) Apply(_ *entity.Turn, w *Wallet) error {
	w.Cents += c.Cents
	return nil
}

func (c showCents) Apply(_ *entity.Turn, page *Wallet) error {
	page.Cents = c.Cents
	return nil
}

func (c redeem) Apply(t *entity.Turn, _ *Wallet) error {
	switch {
	case t.Now().Before(booksOpen()):
		return errors.New("the books are closed")
	case c.Token != 0 && t.Now().Unix() > c.Token+10:
		return errors.New("the token has expired" + strings.Repeat(", and the reason is long", 100))
	}
	return nil
}

// Apply has only steps that are safe to repeat.
func (c giveBack) Apply(t *entity.Turn, w *Wallet) (err error) {
	w.Cents += 500
	var token int64
	if c.NeedsToken {
		if token, err = entity.CallStep(t, fetchToken{}).Undo(nil).Wait(); err != nil {
			return err
		}
	}
	if _, err = entity.TellStep(t, "page", showCents{w.Cents}).Undo(nil).Wait(); err != nil {
		return err
	}
	_, err = entity.TellStep(t, "books", redeem{token}).Wait()
	return err
}

// giveBackKept says that its token stays.
type giveBackKept struct{ NeedsToken bool }

func (giveBackKept) Apply(t *entity.Turn, w *Wallet) error {
	w.Cents += 500
	token, err := entity.CallStep(t, fetchToken{}).Stays().Wait()
	if err == nil {
		_, err = entity.TellStep(t, "page", showCents{1}).Stays().Wait()
	}
	if err == nil {
		_, err = entity.TellStep(t, "books", redeem{token}).Wait()
	}
	return err
}

// giveBackMended is that command with the words that it needs.
type giveBackMended struct{ NeedsToken bool }

func (giveBackMended) Apply(t *entity.Turn, w *Wallet) error {
	w.Cents += 500
	token, err := entity.CallStep(t, fetchToken{}).Undo(nil).Wait()
	if err == nil {
		_, err = entity.TellStep(t, "page", showCents{1}).Undo(nil).Wait()
	}
	if err == nil {
		_, err = entity.TellStep(t, "books", redeem{token}).Wait()
	}
	return err
}

// openWallets starts a release whose saga pays, and undoes that with a command.
func openWallets[C entity.Command[Wallet]](t *testing.T, dir string, undo C) *entity.Instance[walletKinds] {
	purchases := saga.New(24*time.Hour,
		saga.Tell("pay",
			func(Purchase) entity.Event { return entity.Telling("ann", topUp{-500}) },
			func(Purchase) entity.Event { return entity.Telling("ann", undo) }),
		saga.Wait[Purchase]("shipped", time.Second))
	issue := func(context.Context, string, fetchToken) (int64, error) { return time.Now().Unix(), nil }
	app := entity.NewApp[walletKinds]("shop", purchases, entity.Applies[C](), entity.Calls(issue, entity.CallLimits{}),
		entity.Applies[topUp](), entity.Applies[showCents](), entity.Applies[redeem]())
	cfg := sheaf.Config{State: backend.Local(dir)}
	cfg.State.VnodeCapacity = 2
	in, err := sheaf.Open(t.Context(), cfg, app)
	must(t, err)
	t.Cleanup(func() { _ = in.Close(context.Background()) })
	return in
}

// purchase starts the saga, changes the balance between two tries, and returns well after the books have opened.
func purchase(t *testing.T, in *entity.Instance[walletKinds]) {
	must(t, entity.Tell(t.Context(), in, "ann", topUp{1000}))
	must(t, entity.Tell(t.Context(), in, "1", saga.Start[Purchase]{}))
	<-time.After(2 * time.Minute)
	must(t, entity.Tell(t.Context(), in, "ann", topUp{100}))
	<-time.After(5 * time.Minute)
}

func wantOneRefund(t *testing.T, in *entity.Instance[walletKinds]) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	if _, err := saga.Result[Purchase](ctx, in, "1"); !errors.Is(err, saga.ErrUndone) {
		t.Fatalf("got %v, want that the saga is undone; the problems: %v", err, in.Status().Problems)
	}
	if ann, err := entity.Get[Wallet](ctx, in, "ann"); err != nil || ann.Cents != 1100 {
		t.Errorf("got %d cents and %v, want 1100", ann.Cents, err)
	}
}

func TestRetryOfStepsThatAreSafeToRepeatGetsFreshResults(t *testing.T) {
	t.Parallel()
	for _, needsToken := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			in := openWallets(t, t.TempDir(), giveBack{needsToken})
			purchase(t, in)
			wantOneRefund(t, in)
		})
	}
}

func TestDeployOfAnotherWordFreesARetryThatCanNeverSucceed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		in := openWallets(t, dir, giveBackKept{})
		purchase(t, in)
		if problems := fmt.Sprint(in.Status().Problems); !strings.Contains(problems, "each try has the same results") {
			t.Errorf("got the problems %s, want one that says why it waits", problems)
		}
		must(t, in.Close(t.Context()))

		type giveBackKept struct{ giveBackMended } // the same command in the next release
		wantOneRefund(t, openWallets(t, dir, giveBackKept{}))
	})
}
