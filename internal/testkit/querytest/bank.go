package querytest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/query"
)

// This file has the test of transactions.

type (
	bankKinds struct {
		Account *Account
		Desk    *Desk
	}
	// Account has the sum of its bookings.
	Account struct{ Cents int }
	// Desk is the root of a transfer.
	Desk struct{}

	booking struct {
		Cents int
		Memo  string
	}
	book     struct{ Cents int }
	transfer struct{ From, To string }
)

var bookings = entity.NewCollection[Account, entity.Seq, booking]("bookings") //nolint:gochecknoglobals // no rows

func (c book) Apply(t *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	entity.Append(t, bookings, booking{c.Cents, strings.Repeat("x", 2000)}) // the account soon has pages
	return nil
}

func (transfer) Atomic() {}

func (c transfer) Apply(t *entity.Turn, _ *Desk) error {
	if _, err := entity.TellStep(t, c.To, book{1}).Wait(); err != nil {
		return err
	}
	_, err := entity.TellStep(t, c.From, book{-1}).Wait()
	return err
}

// noSumShowsHalfATransfer has no journal, so each hop of a transaction takes an epoch, and queries meet each phase.
func noSumShowsHalfATransfer(t *testing.T, e query.Engine) {
	const tellers, transfers, accounts = 3, 20, 8
	app := entity.NewApp[bankKinds]("bank", bookings.Part(), entity.Applies[book](), entity.Applies[transfer]())
	in, err := sheaf.Open(t.Context(), sheaf.Config{Log: zap.NewNop()}, app)
	Check(t, err)
	defer func() { Check(t, in.Close(t.Context())) }()
	db, err := query.Open(smallSteps(t.Context()), in, e.Only("Account"))
	Check(t, err)

	var working sync.WaitGroup
	defer working.Wait()
	for teller := range tellers {
		r := rand.New(rand.NewPCG(uint64(teller), 0))
		working.Go(func() {
			for range transfers {
				pair := r.Perm(accounts)
				c := transfer{From: fmt.Sprint(pair[0]), To: fmt.Sprint(pair[1])}
				if err := entity.Tell(t.Context(), in, fmt.Sprint(teller), c); err != nil {
					t.Error(err)
				}
			}
		})
	}

	type sums struct{ Cents, Wrong, Booked int }
	for booked := 0; booked < 2*tellers*transfers && !t.Failed(); {
		found, err := query.Select[sums](t.Context(), db, `SELECT
			(SELECT sum(Cents) FROM account) AS cents,
			(SELECT count(*) FROM account_bookings) AS booked,
			(SELECT count(*) FROM account a
				WHERE Cents <> (SELECT coalesce(sum(Cents), 0) FROM account_bookings WHERE _id = a._id)) AS wrong`)
		Check(t, err)
		if got := found[0]; got.Cents != 0 || got.Wrong != 0 || got.Booked%2 != 0 || got.Booked < booked {
			t.Errorf("after %d bookings, a query has found %+v", booked, got)
		}
		booked = found[0].Booked
	}
}
