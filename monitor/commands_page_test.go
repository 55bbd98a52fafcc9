//go:build slow

package monitor_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/history"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

type (
	treasury struct {
		Wallet *Wallet
		Payout *Payout
	}
	Wallet struct{ Cents int }
	Payout struct{ IBAN string }

	deposit  struct{ Cents int }
	withdraw struct{ Cents int }
	draft    struct{ IBAN string }
	// settle takes money from a wallet, and gives it back if the bank declines.
	settle   struct{}
	transfer struct {
		entity.Returns[bool]
		IBAN string
	}
)

func (c deposit) Apply(_ *entity.Turn, w *Wallet) error {
	w.Cents += c.Cents
	return nil
}

func (c withdraw) Apply(_ *entity.Turn, w *Wallet) error {
	if w.Cents < c.Cents {
		return errors.New("not enough money")
	}
	w.Cents -= c.Cents
	return nil
}

func (c draft) Apply(_ *entity.Turn, p *Payout) error {
	p.IBAN = c.IBAN
	return nil
}

func (settle) Apply(t *entity.Turn, p *Payout) error {
	if _, err := entity.TellStep(t, "shop", withdraw{1}).Stays().Wait(); err != nil {
		return err
	}
	_, err := entity.CallStep(t, transfer{IBAN: p.IBAN}).Stays().Wait()
	if err != nil {
		_, _ = entity.TellStep(t, "shop", deposit{1}).Stays().Wait() // it refuses nothing
	}
	return err
}

// openTreasury returns a service whose bank takes a second, and knows one IBAN.
func openTreasury(t *testing.T) *entity.Instance[treasury] {
	bank := func(_ context.Context, _ string, x transfer) (bool, error) {
		<-time.After(time.Second)
		if x.IBAN != "DE89" {
			return false, entity.Final(errors.New("the bank knows no account " + x.IBAN))
		}
		return true, nil
	}
	app := entity.NewApp[treasury]("payouts", entity.Applies[deposit](), entity.Applies[withdraw](),
		entity.Applies[draft](), entity.Applies[settle](), entity.Calls(bank, entity.CallLimits{}),
		entity.DetailedHistory(20, time.Hour))
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 8}}, app)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close(t.Context()) // that has ended
		<-in.Done()
	})
	return in
}

func pageOf(t *testing.T, in *entity.Instance[treasury], options monitor.Options) string {
	server := httptest.NewServer(monitor.Handler(in, options))
	t.Cleanup(server.Close)
	return server.URL + "/"
}

// trade gives commands until the test ends. Deposits are the most frequent, and no withdrawal succeeds.
func trade(t *testing.T, in *entity.Instance[treasury]) {
	ctx := t.Context()
	var customers sync.WaitGroup
	t.Cleanup(customers.Wait)
	for i := range 4 {
		customers.Go(func() {
			for id := fmt.Sprint("c", i); ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
				for range 3 {
					_ = entity.Tell(ctx, in, id, deposit{1}) // the page counts the outcomes
				}
				_ = entity.Tell(ctx, in, id, withdraw{1e9})
			}
		})
	}
	customers.Go(func() {
		for ctx.Err() == nil {
			_ = entity.Tell(ctx, in, "1", draft{"DE89"})
			_ = entity.Tell(ctx, in, "1", settle{})
		}
	})
}

func TestPageFindsTheSlowestCommandAndFollowsAPayout(t *testing.T) {
	s := &site{Browser: browsertest.Start(t), t: t}
	in := openTreasury(t)
	ann, kim := history.WithUser(t.Context(), "ann"), history.WithUser(t.Context(), "kim")
	s.must(entity.Tell(ann, in, "shop", deposit{1e6}))
	trade(t, in)
	s.must(entity.Tell(ann, in, "7", draft{"DE00"}))
	if err := entity.Tell(kim, in, "7", settle{}); err == nil {
		t.Fatal("the bank has not declined the payout")
	}

	// The figures need no states, and the keyboard sorts them.
	const firstRow = "#commands tr"
	s.Open(pageOf(t, in, monitor.Options{}))
	s.Await(firstRow, `^Wallet.deposit\s+[\d.]+/s`)
	s.TabTo(`[data-sort="refused"]`)
	s.Press(browsertest.Enter)
	s.Await(firstRow, `^Wallet.withdraw\s+[\d.]+/s\s+\d+\s+\d+ \(\d+%\)`)
	s.TabTo(`[data-sort="p99"]`)
	s.Press(browsertest.Enter)
	s.Await(firstRow, `^Payout.settle\s.*\s\d(\.\d)? s\s`)
	s.Await("#calls", `\.transfer\s`)
	s.Await("#members", `^$`)

	s.Click(`#kinds a[href$="engine"]`)
	s.Await("#attempt", `Epoch \d`)
	s.Await("#commands", `^$`)
	s.Await("#search", `^$`)
	s.look("engine")

	// With states, a command leads to its entities.
	s.Open(pageOf(t, in, forAnn()))
	s.Await("#stuck", `Nothing`)
	s.Await("#commands", `Payout.settle`)
	s.look("commands")
	s.Click(`#commands [data-key="Payout.settle"] a`)
	s.Click(`#view a[href="#Payout/7"]`)
	s.Await("#history li", `settle command by kim.*failed.*withdraw step to Wallet/shop\s+done.*`+
		`transfer call\s+failed\s+[\d.]+ s\s+the bank knows no account DE00.*deposit step to Wallet/shop\s+done`)
	s.Await("#history li:last-child", `draft command by ann.*done\s*$`)
	s.look("history")

	// Users and errors stay text.
	s.must(entity.Tell(history.WithUser(t.Context(), "<img src=x>"), in, "7", draft{hostile}))
	if err := entity.Tell(kim, in, "7", settle{}); err == nil {
		t.Fatal("the bank has not declined the payout")
	}
	s.Await("#history", regexp.QuoteMeta(hostile)+`.*by <img src=x>`)
	s.Click(`#kinds a[href$="engine"]`)
	s.Await("#attempt", `Epoch \d`)
	s.WantNoErrors()
}
