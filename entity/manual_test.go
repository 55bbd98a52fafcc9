package entity_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// The manual quotes this file.
type (
	pay struct {
		To    string
		Cents int
	}
	payIn   struct{ Cents int }
	payInV1 struct{ Euros int }

	mail   struct{ Address string }
	invite mail
	retire struct{}
)

var errUnknownAccount = errors.New("there is no such account")

func (c pay) Apply(t *entity.Turn, a *Account) error {
	a.Cents -= c.Cents
	entity.Send(t, c.To, payIn{c.Cents})
	if a.Cents < 0 {
		return errFunds // undoes both lines above
	}
	return nil
}

func (c payIn) Apply(_ *entity.Turn, a *Account) error {
	if a.Cents == 0 {
		return errUnknownAccount
	}
	a.Cents += c.Cents
	return nil
}

func (c payIn) Refused(_ *entity.Turn, sender *Account, _ error) { sender.Cents += c.Cents }

func (c invite) Apply(t *entity.Turn, a *Account) error {
	entity.Call(t, mail(c))
	a.Results = append(a.Results, t.CallID())
	return nil
}

func (mail) Done(*entity.Turn, *Account, bool, error) {}

func (retire) Apply(t *entity.Turn, a *Account) error {
	for _, id := range a.Results {
		t.CancelCall(id)
	}
	t.Delete()
	return nil
}

func TestExamplesOfTheManual(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		tries := make(chan int, 10)
		post := func(ctx context.Context, _ string, _ mail) (bool, error) {
			tries <- entity.Try(ctx)
			return false, entity.RetryAfter(errDown, 10*time.Minute)
		}
		app := entity.NewApp[Bank]("bank",
			entity.Answers[Deposit](), entity.Applies[pay](), entity.Applies[payIn](),
			entity.Applies[invite](), entity.Applies[retire](),
			entity.Calls(post, entity.CallLimits{Rate: 100, PerGroup: 4}),
			entity.MigrateFrom[payIn](1, func(c payInV1) payIn { return payIn{Cents: 100 * c.Euros} }),
		)
		app.Version = 2
		b.open(app)
		b.do(entity.Asking("ann", Deposit{500}), entity.Asking("bob", Deposit{1}))
		b.do(entity.Telling("ann", pay{"bob", 100}), entity.Telling("ann", pay{"nobody", 100}))
		want(t, "the refusal", errors.Is(b.try(entity.Telling("ann", pay{"bob", 900})), errFunds), true)
		b.do(entity.Telling("carl", invite{"carl@example.com"}))
		pass(15 * time.Minute)
		b.do(entity.Telling("carl", retire{}))
		pass(time.Hour)
		_, left := b.state("Account/carl")
		got := fmt.Sprint(b.account("ann").Cents, b.account("bob").Cents, len(tries), left)
		want(t, "Ann, Bob, the tries, and Carl", got, "400 101 2 false")
	})
}
