//go:build slow

package entity_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// disburse lets the books pay an account.
type disburse struct{}

func (disburse) Apply(t *entity.Turn, l *Ledger) error {
	l.Lines = append(l.Lines, "paid out")
	entity.Send(t, "nobody", payIn{500})
	return nil
}

// payAndLeave pays, and is deleted in the same turn or before the refusal has come back.
type payAndLeave struct{ Later bool }

func (c payAndLeave) Apply(t *entity.Turn, a *Account) error {
	a.Cents++
	entity.Send(t, "nobody", payIn{500})
	if c.Later {
		entity.Send(t, t.ID(), Shut{})
	} else {
		t.Delete()
	}
	return nil
}

func bankWithPayIns(payIns entity.Part) bankApp {
	return stepsApp(nil, repertoire{"forward": func(t *entity.Turn, _ *Account, _ string) (string, error) {
		entity.Send(t, "main", note{"later"})
		return "", nil
	}}, payIns, entity.Applies[credit](), entity.Applies[disburse](), entity.Applies[payAndLeave]())
}

func (b *branch) lines() string {
	books, err := entity.Get[Ledger](b.t.Context(), b.in, "main")
	must(b.t, err)
	return fmt.Sprint(books.Lines)
}

// ledgerPayIn is payIn in a release whose method Refused takes the books.
func ledgerPayIn() entity.Part {
	type payIn struct{ refusedToLedger }
	return entity.Applies[payIn]()
}

type refusedToLedger struct{ Cents int }

func (refusedToLedger) Apply(*entity.Turn, *Account) error { return errUnknownAccount }

func (c refusedToLedger) Refused(_ *entity.Turn, l *Ledger, err error) {
	l.Lines = append(l.Lines, fmt.Sprint(c.Cents, " back: ", err))
}

func TestRefusalForAnotherKindWaitsForADeploy(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		app := bankWithPayIns(entity.Applies[payIn]())
		b.open(app)
		b.do(entity.Telling("main", disburse{}))
		pass(time.Second)
		must(t, b.in.Flush(t.Context()))
		b.restart(app, time.Hour)
		b.do(entity.Telling("nobody", act{Name: "forward"}))
		pass(15 * time.Minute)
		wantIn(t, "the problems", b.problems(), "there is no such account", "takes a sender of the kind Account")
		want(t, "the books", b.lines(), "[paid out]")

		b.restart(bankWithPayIns(ledgerPayIn()), 0)
		pass(2 * time.Minute)
		want(t, "the books", b.lines(), "[paid out 500 back: there is no such account later]")
		want(t, "the problems", b.problems(), "")
	})
}

func TestRefusalThatIsADeadLetterIsNotKept(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		dead := new(letters)
		app := bankWithPayIns(entity.Applies[payIn]())
		app.DeadLetter = dead.take
		b.open(app)
		b.do(entity.Telling("main", disburse{}))
		pass(time.Minute)
		want(t, "the letters", dead.String(), `payIn to "Account/nobody"`)
		want(t, "what is pending", len(operator{b}.items("")), 0)
	})
}

func TestRefusalForADeletedSenderIsARejectedEvent(t *testing.T) {
	for _, later := range []bool{false, true} {
		t.Run(fmt.Sprint("later ", later), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(bankWithPayIns(entity.Applies[payIn]()))
				b.do(entity.Telling("a", payAndLeave{later}))
				pass(time.Minute)
				want(t, "the rejection", errors.Is(b.in.Flush(t.Context()), errUnknownAccount), true)
				_, err := entity.Get[Account](t.Context(), b.in, "a")
				want(t, "it stays deleted", errors.Is(err, entity.ErrNotFound), true)

				b.do(entity.Telling("a", credit{1}))
				pass(time.Minute)
				want(t, "the next life", b.account("a").Cents, 1)
				want(t, "what is pending", len(operator{b}.items("")), 0)
			})
		})
	}
}
