//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// The bank has rounds of transfers. The sink takes round 0, round 1 is parked, and at the crash the debits of round 2 are
// sealed and their credits are in flight. Round 3 comes after the restart.
const (
	customers = 6
	inFlight  = 2
)

// TestReleasedBankContinues covers events in flight between keys, parked messages, request ids, and a backup with all three.
func TestReleasedBankContinues(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name: "bank", Virtual: true, Write: writeBank,
		Continue: func(t *testing.T, dir, _ string) {
			_, err := sheaf.Restore(t.Context(), backend.Local(filepath.Join(dir, "backups")), backend.Local(filepath.Join(dir, "restored")), 0)
			must(t, err)
			for _, store := range []string{"store", "restored"} {
				continueBank(t, dir, store)
			}
		},
	}.Run(t)
}

// transfer adds an amount to an account. With To, it takes the amount from the account and sends it to the other account.
type transfer struct {
	Account, To string
	Cents       int64
}

var errNoAmount = errors.New("the amount is not positive")

func customer(i int) string { return fmt.Sprint("customer-", i%customers) }

// transfers returns a round. No two transfers of the script have the same amount.
func transfers(round int) (all []transfer) {
	for i := range customers {
		all = append(all, transfer{customer(i), customer(i + round + 1), int64(100*round + i + 1)})
	}
	return all
}

// The requests with ids. The first is answered with the balance, and the second is refused.
var (
	gift    = transfer{Account: "guest", Cents: 5000}
	nothing = transfer{Account: "guest"}
)

func once(id string) sheaf.Once {
	return sheaf.Once{ID: id, Content: []byte("content"), Keep: 24 * time.Hour}
}

// openBank opens a store. The sink gets each change of an account, and onCredit is called before each credit of a transfer.
func openBank(ctx context.Context, t *testing.T, dir string, to *sink[transfer], onCredit func()) *sheaf.Instance[string, transfer, int64] {
	receipts := sheaf.NewOutput[transfer]("receipts")
	in, err := sheaf.Open(ctx, smallStore(dir), sheaf.App[string, transfer, int64]{
		Name: "bank", Sends: true, Errors: []error{errNoAmount},
		KeyOf: func(x transfer) string { return x.Account },
		Update: func(t *sheaf.Turn, balance *int64, x transfer) error {
			switch {
			case x.Cents <= 0:
				return errNoAmount
			case x.To != "":
				sheaf.Send(t, transfer{Account: x.To, Cents: x.Cents})
				x.Cents = -x.Cents
			case t.Origin() == sheaf.SentSource:
				onCredit()
			}
			*balance += x.Cents
			receipts.Emit(t, transfer{Account: x.Account, Cents: x.Cents})
			sheaf.Answer(t, *balance)
			return nil
		},
		Outputs: []sheaf.Outlet{receipts.To(to)},
	})
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

func writeBank(t *testing.T, dir string) {
	var (
		to               sink[transfer]
		crashes, crashed atomic.Bool
	)
	ctx := storehook.With(t.Context(), func(o backend.Objects) backend.Objects { return crashing{o, &crashed} })
	in := openBank(ctx, t, filepath.Join(dir, "store"), &to, func() { crashed.Store(crashes.Load()) })
	orders, err := in.Resumable(ctx, "orders")
	must(t, err)
	for round := range inFlight {
		must(t, orders.SendBatch(ctx, firstOf(round+1), transfers(round)))
		must(t, in.Settle(ctx))
		pass(10 * time.Second) // the sink takes the messages, or they are parked
		if round == 0 {
			to.down.Store(true)
			askBoth(t, in)
		}
	}
	crashes.Store(true)
	must(t, orders.SendBatch(ctx, firstOf(inFlight+1), transfers(inFlight)))
	pass(5 * time.Second)
	releasetest.Crash(in)

	save(t, filepath.Join(dir, "sink.json"), &to)
	_, err = sheaf.Backup(t.Context(), backend.Local(filepath.Join(dir, "store")), backend.Local(filepath.Join(dir, "backups")), sheaf.BackupOptions{})
	must(t, err)
}

// askBoth makes the requests with ids. Whether it is the first try or not, the outcomes must be the same.
func askBoth(t *testing.T, in *sheaf.Instance[string, transfer, int64]) {
	t.Helper()
	p, err := in.Producer(t.Context(), "counter")
	must(t, err)
	if balance, err := sheaf.AskOnce[int64](t.Context(), p, once("gift"), gift); err != nil || balance != gift.Cents {
		t.Errorf("the gift: got the answer %d, %v; want %d", balance, err, gift.Cents)
	}
	if _, err := sheaf.AskOnce[int64](t.Context(), p, once("nothing"), nothing); !errors.Is(err, errNoAmount) {
		t.Errorf("the empty request: got %v, want %v", err, errNoAmount)
	}
	must(t, p.Close(t.Context()))
}

func continueBank(t *testing.T, dir, store string) {
	ctx := t.Context()
	if rec := verifiedStore(t, filepath.Join(dir, store)); rec.Sent.Count != customers || len(rec.Parcels) == 0 || rec.Identity.Format < 4 {
		t.Fatalf("%s: got format %d with %d events in flight and the parcels %v; want format 4 with %d events and parked messages",
			store, rec.Identity.Format, rec.Sent.Count, rec.Parcels, customers)
	}
	var to sink[transfer]
	load(t, filepath.Join(dir, "sink.json"), &to)
	in := openBank(ctx, t, filepath.Join(dir, store), &to, func() {})

	p, err := in.Producer(ctx, "counter")
	must(t, err)
	if _, err := sheaf.AskOnce[int64](ctx, p, once("nothing"), gift); !errors.Is(err, errNoAmount) { // only the stored refusal refuses this
		t.Errorf("%s: the id of the refused request: got %v, want %v", store, err, errNoAmount)
	}
	if _, err := sheaf.AskOnce[int64](ctx, p, sheaf.Once{ID: "gift", Content: []byte("other")}, gift); !errors.Is(err, sheaf.ErrIDReused) {
		t.Errorf("%s: the id of the gift with another content: got %v, want %v", store, err, sheaf.ErrIDReused)
	}
	must(t, p.Close(ctx))
	askBoth(t, in)

	orders, err := in.Resumable(ctx, "orders")
	must(t, err)
	for _, round := range []int{inFlight, inFlight + 1} { // the first counts already
		must(t, orders.SendBatch(ctx, firstOf(round+1), transfers(round)))
	}
	must(t, in.Settle(ctx))
	pass(10 * time.Second)

	balances, receipts := plainBank(inFlight + 1)
	if got := scanned(t, in); !maps.Equal(got, balances) {
		t.Errorf("%s: balances:\ngot  %v\nwant %v", store, got, balances)
	}
	if got := sortedText(to.all()); !slices.Equal(got, sortedText(receipts)) {
		t.Errorf("%s: receipts:\ngot  %v\nwant %v", store, got, sortedText(receipts))
	}
	must(t, in.Close(ctx))
	verifiedStore(t, filepath.Join(dir, store))
}

// plainBank runs the gift and the rounds up to the last without Sheaf.
func plainBank(last int) (balances map[string]int64, receipts []transfer) {
	receipts = []transfer{gift}
	for round := range last + 1 {
		for _, x := range transfers(round) {
			receipts = append(receipts, transfer{Account: x.Account, Cents: -x.Cents}, transfer{Account: x.To, Cents: x.Cents})
		}
	}
	balances = map[string]int64{}
	for _, r := range receipts {
		balances[r.Account] += r.Cents
	}
	return balances, receipts
}
