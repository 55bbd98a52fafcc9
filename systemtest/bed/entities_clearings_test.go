//go:build slow

package bed_test

import (
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/entity"
)

// clearing is the errand with a transaction: an account of its own moves money between two shared accounts, which may
// be the same. Each of the three may refuse or have the bug. [TestTransactionsAreSerializable] has the cases whose
// outcome depends on how commands interleave.
type clearing struct {
	Revised
	N                 uint64
	From, To          int
	AtOnce            bool // both steps are in one round
	Giver, Taker, Own Flaw
}

// orderClearing sends it, since the command of a source would not wait for a fix.
type orderClearing clearing

func clearingParts() []entity.Part {
	return []entity.Part{entity.Applies[orderClearing](), entity.Applies[clearing]()}
}

// addClearings adds some such errands in a row, so that they compete for their accounts.
func (b *bank) addClearings(d *dice) {
	at := d.draw(len(b.errands))
	for range 3 {
		c := clearing{N: uint64(len(b.errands) + 1), From: drawAccount(d), To: drawAccount(d), AtOnce: d.draw(2) == 0}
		*oneOf(d, &c.Giver, &c.Taker, &c.Own) = drawFlaw(d, b.releases)
		b.errands = slices.Insert(b.errands, at, errand(c))
	}
}

func (c clearing) id() string { return fmt.Sprint("clearing ", c.N) }

func (c clearing) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](c.id(), orderClearing(c))
}

func (c orderClearing) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	entity.Send(t, t.ID(), clearing(c))
	return nil
}

func (clearing) Atomic() {}

func (c clearing) Apply(t *entity.Turn, a *Account) error {
	taken := entity.TellStep(t, fmt.Sprint(c.To), donate{Payment{Revised: c.Revised, N: c.N, Flaw: c.Taker}})
	if !c.AtOnce {
		if _, err := taken.Wait(); err != nil {
			return err
		}
	}
	if _, err := entity.AskStep(t, fmt.Sprint(c.From), handOut{c.Revised, c.N, c.Giver}).Wait(); err != nil {
		return err
	}
	if _, err := taken.Wait(); err != nil {
		return err
	}
	return c.Own.spoil(c.Revised, func() {
		a.enter(t, c.Revised)
		note(t, "has cleared")
	})
}

func (c clearing) plain(b *books) {
	b.turn(c.id())
	if c.Giver.refused() || c.Taker.refused() || c.Own.refused() {
		b.reject(c.id(), "clearing", c.N)
		return
	}
	b.pay(fmt.Sprint(c.To), Payment{N: c.N})
	b.turn(fmt.Sprint(c.From)).Cents -= int(c.N)
	b.turn(c.id())
	b.note(c.id(), "has cleared")
}
