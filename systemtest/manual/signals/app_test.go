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
		entity.Returns[string]
		Order string
		Cents int
	}
)

func (c pay) Answer(t *entity.Turn, o *Order) (string, error) {
	if o.Status != "" {
		return "", errClosed
	}
	if _, err := entity.CallStep(t, charge{Order: t.ID(), Cents: c.Cents}).Wait(); err != nil {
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

	acquire struct{}
	release struct{ Lease int }
)

func (acquire) Answer(t *entity.Turn, p *Pool) (int, error) {
	if err := t.Until(len(p.Leases) < 3, time.Hour); err != nil {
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

func slowBank(context.Context, string, charge) (string, error) {
	<-time.After(5 * time.Second)
	return "accepted", nil
}

func newApp() sheaf.App[string, entity.Event, entity.State[kinds]] {
	app := entity.NewApp[kinds]("signals",
		entity.Applies[publish](), entity.Applies[approve](),
		entity.Answers[pay](), entity.Answers[settle](), entity.Applies[webhook](),
		entity.Calls(slowBank, entity.CallLimits{}),
		entity.Answers[acquire](), entity.Applies[release]())
	app.Errors = []error{errClosed}
	return app
}
