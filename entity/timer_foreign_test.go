package entity_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

type (
	setBonus    struct{}
	payBonus    struct{}
	cancelBonus struct{ Timer entity.Timer }
)

func (setBonus) Apply(t *entity.Turn, a *Account) error {
	a.Standing = entity.SendAfter(t, time.Minute, t.ID(), payBonus{})
	return nil
}

func (payBonus) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += 100
	return nil
}

func (c cancelBonus) Apply(t *entity.Turn, _ *Account) error {
	t.Cancel(c.Timer)
	return nil
}

// Each account has set its first timer, so both have the same number inside.
func TestEntityCannotCancelWithTheTimerOfAnother(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		parts := []entity.Part{entity.Applies[setBonus](), entity.Applies[payBonus](), entity.Applies[cancelBonus]()}
		b.open(scriptApp(new(letters), parts...))
		b.do(entity.Telling("ann", setBonus{}), entity.Telling("bob", setBonus{}))
		cancel := cancelBonus{b.account("ann").Standing}

		// A stored Timer has this mark, so the figure must never change.
		want(t, "the timer", cancel.Timer, 359<<44+1)

		err := entity.Tell(t.Context(), b.in, "bob", cancel)
		wantIn(t, "the error", fmt.Sprint(err), `"Account/bob" cannot cancel a timer that another entity has set`)
		must(t, entity.Tell(t.Context(), b.in, "ann", cancel))

		pass(2 * time.Minute)
		want(t, "the cents of ann", b.account("ann").Cents, 0)
		want(t, "the cents of bob", b.account("bob").Cents, 100)
	})
}
