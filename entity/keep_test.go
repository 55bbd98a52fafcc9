//go:build slow

package entity_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// decline claims a piece if it has a step, records its failure, and fails with Keep.
type decline struct{ HasStep bool }

func (c decline) Apply(t *entity.Turn, a *Account) error {
	if c.HasStep {
		_ = errorOf(claimStock(t, "stock"))
	}
	a.Results = append(a.Results, "declined")
	entity.Send(t, "log", write("told"))
	return entity.Keep(errFunds)
}

func (decline) Failed(_ *entity.Turn, a *Account, err error) {
	a.Results = append(a.Results, fmt.Sprint("cleaned ", errors.Is(err, errFunds)))
}

// declineBack is a decline whose sender hears of it.
type declineBack struct{ Decline decline }

func (c declineBack) Apply(t *entity.Turn, a *Account) error { return c.Decline.Apply(t, a) }

func (declineBack) Refused(_ *entity.Turn, a *Account, err error) {
	a.Results = append(a.Results, fmt.Sprint("refused ", errors.Is(err, errFunds)))
}

func TestKeepCommitsTheTurnAndTakesItsStepsBack(t *testing.T) {
	from := func(id string) func(*branch, decline) {
		return func(b *branch, _ decline) { _ = b.try(entity.Telling(id, provoke{})) }
	}
	for name, c := range map[string]struct {
		give          func(*branch, decline)
		do            func(*entity.Turn, decline)
		record, other string
	}{
		"a caller": {record: "declined", give: func(b *branch, d decline) {
			for range 2 {
				err := entity.TellOnce(b.t.Context(), b.in, sheaf.Once{ID: "1"}, "a", d)
				wantError(b.t, sheaf.Refusal(err), errFunds)
			}
		}},
		"a producer gets no letter": {record: "declined", give: func(b *branch, d decline) {
			b.sendAll(entity.Telling("a", d))
		}},
		"a sender": {record: "declined", other: "refused true", give: from("b"), do: func(t *entity.Turn, d decline) {
			entity.Send(t, "a", declineBack{d})
		}},
		"a step": {record: "declined", other: "true", give: from("b"), do: func(t *entity.Turn, d decline) {
			err := errorOf(entity.TellStep(t, "a", d).Stays())
			entity.Send(t, t.ID(), write(fmt.Sprint(errors.Is(err, errFunds))))
		}},
		"a later part": {record: "declined, cleaned true", give: from("a"), do: func(t *entity.Turn, d decline) {
			_ = entity.ContinueApply(t, d)
		}},
	} {
		for _, d := range []decline{{false}, {true}} {
			t.Run(fmt.Sprint(name, d), func(t *testing.T) {
				inBubble(t, func(t *testing.T, b *branch) {
					b.open(entity.NewApp[Bank]("bank",
						entity.Answers[act](), entity.Applies[credit](), entity.Applies[decline](),
						entity.Applies[declineBack](), entity.Applies[provoke](),
						entity.Provide[provocation](func(t *entity.Turn) { c.do(t, d) })))
					c.give(b, d)
					pass(5 * time.Second)
					must(t, b.sender.Flush(t.Context()))

					b.wantResults("a", c.record)
					b.wantResults("b", c.other)
					b.wantResults("log", "told")
					want(t, "the stock", b.account("stock").Cents, 0)
					want(t, "the problems", b.allProblems(), "")
				})
			})
		}
	}
}

func TestKeepOfNilIsNil(t *testing.T) { want(t, "the error", entity.Keep(nil), nil) }

// payBack is sent by a command that fails with Keep, and again by its method Refused.
type (
	payBack      struct{}
	keepAndRepay struct{}
)

func (payBack) Apply(t *entity.Turn, _ *Account) error {
	entity.Call(t, wireOut{Cents: 500})
	return nil
}

func (keepAndRepay) Apply(t *entity.Turn, _ *Account) error {
	entity.Send(t, "till", payBack{})
	return entity.Keep(errFunds)
}

func (keepAndRepay) Refused(t *entity.Turn, _ *Account, _ error) { entity.Send(t, "till", payBack{}) }

func TestKeptTurnAndItsRefusalShareNoID(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		bank := newClearer(0)
		b.open(entity.NewApp[Bank]("bank",
			entity.Applies[provoke](), entity.Applies[keepAndRepay](), entity.Applies[payBack](),
			entity.Calls(bank.serve, entity.CallLimits{}),
			entity.Provide[provocation](func(t *entity.Turn) { entity.Send(t, "b", keepAndRepay{}) })))
		must(t, entity.TellOnce(t.Context(), b.in, sheaf.Once{ID: "1"}, "a", provoke{}))
		pass(5 * time.Second)
		want(t, "the books", bank.String(), "500 500")
	})
}
