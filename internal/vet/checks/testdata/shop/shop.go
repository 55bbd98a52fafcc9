package shop

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// This package is right. The others use it, so each check also needs the facts of an import.

type Order struct {
	Cents      int
	Status     string
	Due        time.Time
	Owed       map[string]int
	Free, Mine entity.Timer
}

type Stock struct{ Left int }

var ErrNo = errors.New("no")

// Take has an effect, and may be refused.
type Take struct{ N int }

func (c Take) Apply(_ *entity.Turn, s *Stock) error {
	if s.Left -= c.N; s.Left < 0 {
		return ErrNo
	}
	return nil
}

// Count only reads.
type Count struct{}

func (Count) Answer(_ *entity.Turn, s *Stock) (int, error) { return s.Left, nil }

// Charge is a call whose function uses its id.
type Charge struct {
	entity.Returns[string]
	Text string
}

func charge(_ context.Context, id string, _ Charge) (string, error) { return id, nil }

var Charges = entity.Calls(charge, entity.CallLimits{})

func Pay(t *entity.Turn) error {
	_, err := entity.CallStep(t, Charge{}).Stays().Wait()
	return err
}

// PayAndCheck can refuse after its charge, so its callers must keep or handle its error.
func PayAndCheck(t *entity.Turn, o *Order) error {
	if err := Pay(t); err != nil {
		return err
	}
	return Check(o)
}

func Check(o *Order) error {
	if o.Cents < 0 {
		return ErrNo
	}
	return nil
}

func TakeOne(t *entity.Turn) entity.Step[struct{}] { return entity.TellStep(t, "tea", Take{1}) }

func GiveBack(t *entity.Turn) func() { return func() { entity.TellStep(t, "tea", Take{-1}) } }

func Fetch() { _, _ = http.Get("http://rates.invalid") }

// Ticket has helpers that write into it.
type Ticket struct {
	ID, Name string
	Seen     time.Time
}

func (k *Ticket) Touch() { k.Seen = time.Now() }

func (k *Ticket) SetID(id string) { k.ID = id }

func Debtors(o *Order) []string { return slices.Collect(maps.Keys(o.Owed)) }

func Post(ctx context.Context) error {
	_, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://bank.invalid", nil)
	return err
}
