//go:build slow

package signals_test

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type kinds struct {
	Article *Article
	Order   *Order
	Pool    *Pool
	Auction *Auction
	Account *Account
}

var errClosed = errors.New("the order is closed")

type (
	Article struct{ Approved, Published int } // revisions

	publish struct{ Revision int }
	approve struct{ Revision int }
)

func (c publish) Apply(t *entity.Turn, a *Article) error {
	if err := t.Until(a.Approved == c.Revision, 72*time.Hour); err != nil {
		return err
	}
	a.Published = c.Revision
	return nil
}

func (c approve) Apply(_ *entity.Turn, a *Article) error {
	a.Approved = c.Revision
	return nil
}

type (
	Order struct{ Status string }

	pay     struct{ Cents int }
	settle  struct{}
	webhook struct{ Status string }
	charge  struct {
		Order string
		Cents int
	}
	cancelCharge struct {
		entity.Returns[bool]
		Charge string
	}
)

func (charge) Done(*entity.Turn, *Order, string, error) {}

func (c pay) Answer(t *entity.Turn, o *Order) (string, error) {
	if o.Status != "" {
		return "", errClosed
	}
	void := func() { entity.CallStep(t, cancelCharge{Charge: t.CallID()}) }
	if _, err := entity.CallStep(t, charge{t.ID(), c.Cents}).Undo(void).Wait(); err != nil {
		return "", err
	}
	o.Status = "processing"
	return entity.Continue(t, settle{})
}

func (settle) Answer(t *entity.Turn, o *Order) (string, error) {
	err := t.Until(o.Status != "processing", 72*time.Hour)
	return o.Status, err
}

func (settle) Failed(_ *entity.Turn, o *Order, _ error) { o.Status = "expired" }

func (c webhook) Apply(_ *entity.Turn, o *Order) error {
	if o.Status != "processing" {
		return errClosed
	}
	o.Status = c.Status
	return nil
}

type (
	Pool struct {
		Last   int
		Leases map[int]entity.Timer
	}

	acquire struct{ By time.Time }
	release struct{ Lease int }
)

// Answer leases one of three slots. The timer frees the slot of a worker that has crashed. It does not
// stop a slow worker, so make it longer than the work. The number of the lease keeps a late or repeated
// release from freeing another caller's slot.
func (c acquire) Answer(t *entity.Turn, p *Pool) (int, error) {
	if err := t.UntilDate(len(p.Leases) < 3, c.By); err != nil {
		return 0, err
	}
	if p.Leases == nil {
		p.Leases = map[int]entity.Timer{}
	}
	p.Last++
	p.Leases[p.Last] = entity.SendAfter(t, 10*time.Minute, t.ID(), release{p.Last})
	return p.Last, nil
}

func (c release) Apply(t *entity.Turn, p *Pool) error {
	t.Cancel(p.Leases[c.Lease])
	delete(p.Leases, c.Lease)
	return nil
}

func takeSlot(ctx context.Context, in *entity.Instance[kinds]) (lease int, _ error) {
	by := time.Now().Add(29 * time.Second) // a little before the caller leaves
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return entity.Ask(ctx, in, "gpu", acquire{By: by})
}

type (
	Auction struct {
		Ends      time.Time
		Withdrawn bool
		Closed    bool
	}

	moveEnd struct{ To time.Time }
	finish  struct{}
)

func (c moveEnd) Apply(_ *entity.Turn, a *Auction) error {
	a.Ends = c.To
	return nil
}

func (finish) Apply(t *entity.Turn, a *Auction) error {
	if err := t.UntilDate(a.Withdrawn, a.Ends); err != nil && !errors.Is(err, entity.ErrTimeout) {
		return err
	}
	a.Closed = true
	return nil
}

type (
	Account struct {
		Cents  int
		Frozen bool
	}

	transfer struct {
		To    string
		Cents int
	}
	credit struct{ Cents int }
	freeze struct{}
)

var errFunds = errors.New("not enough money")

func (c transfer) Apply(t *entity.Turn, a *Account) error {
	if c.Cents <= 0 || c.Cents > a.Cents {
		return errFunds
	}
	a.Cents -= c.Cents
	_, err := entity.TellStep(t, c.To, credit{c.Cents}).Wait()
	return err // an error rolls the debit back
}

func (c credit) Apply(_ *entity.Turn, a *Account) error {
	if a.Frozen {
		return errClosed
	}
	a.Cents += c.Cents
	return nil
}

func (freeze) Apply(_ *entity.Turn, a *Account) error {
	a.Frozen = true
	return nil
}

func slowBank(context.Context, string, charge) (string, error) {
	<-time.After(5 * time.Second)
	return "accepted", nil
}

func cancelAtBank(context.Context, string, cancelCharge) (bool, error) { return true, nil }

func newApp() sheaf.App[string, entity.Event, entity.State[kinds]] {
	app := entity.NewApp[kinds]("signals",
		entity.Applies[publish](), entity.Applies[approve](),
		entity.Answers[pay](), entity.Answers[settle](), entity.Applies[webhook](),
		entity.Calls(slowBank, entity.CallLimits{}), entity.Calls(cancelAtBank, entity.CallLimits{}),
		entity.Answers[acquire](), entity.Applies[release](),
		entity.Applies[moveEnd](), entity.Applies[finish](),
		entity.Applies[transfer](), entity.Applies[credit](), entity.Applies[freeze]())
	app.Errors = []error{errClosed}
	return app
}
