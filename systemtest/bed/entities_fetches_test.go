//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// fetch is the errand with steps: an account of its own sleeps, and takes money from two shared
// accounts at once. Either may refuse or have the bug, and so may the errand after its steps. It then
// goes on in two more parts, which wait for a timer and for a deadline. Since version 1 it has one more step at its
// beginning, so each rollout meets commands with the other steps.
// [TestCommandsThatWaitEndRight] has the cases whose outcome depends on how commands interleave.
type fetch struct {
	Revised
	N      uint64
	Nap    time.Duration
	From   [2]int
	Givers [2]Flaw
	Own    Flaw
}

// handOut replies with the money that its account has given.
type handOut struct {
	Revised
	N    uint64
	Flaw Flaw
}

func fetchParts() []entity.Part {
	return []entity.Part{
		entity.Applies[fetch](), entity.Answers[handOut](), entity.Answers[inspect](),
		entity.Applies[chime](), entity.Applies[awaitChime](), entity.Applies[awaitNothing](),
	}
}

// addFetches adds two such errands.
func (b *bank) addFetches(d *dice) {
	for range 2 {
		c := fetch{N: uint64(len(b.errands) + 1), Nap: oneOf(d, 0, 300*time.Millisecond, 3*time.Second)}
		for i := range c.From {
			c.From[i], c.Givers[i] = drawAccount(d), drawFlaw(d, b.releases)
		}
		c.Own.MendedIn = oneOf(d, 0, 0, b.releases.mendedIn)
		b.errands = slices.Insert(b.errands, d.draw(len(b.errands)), errand(c))
	}
}

func (c fetch) id() string { return fmt.Sprint("fetch ", c.N) }

func (c fetch) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](c.id(), c)
}

func (c fetch) Apply(t *entity.Turn, a *Account) error {
	err := c.Own.spoil(c.Revised, func() {
		a.enter(t, c.Revised)
		note(t, "fetches")
		if inspects(t) {
			_, _ = entity.AskStep(t, fmt.Sprint(c.From[0]), inspect{}).Undo(nil).Wait()
		}
		var steps []entity.Step[int]
		for i, from := range c.From {
			steps = append(steps, entity.AskStep(t, fmt.Sprint(from), handOut{c.Revised, c.N, c.Givers[i]}).Stays())
		}
		_ = t.Sleep(c.Nap) // nobody interrupts it
		for _, step := range steps {
			cents, _ := step.Wait()
			a.Cents += cents
		}
	})
	if err != nil {
		return err
	}
	entity.SendAfter(t, c.Nap, t.ID(), chime{})
	return entity.ContinueApply(t, awaitChime{HasInspected: inspects(t)})
}

// shopVersion is the App.Version of the release that runs a turn.
type shopVersion int

// inspects reports whether the command of a turn has the step that version 1 adds.
func inspects(t *entity.Turn) bool { return entity.Use[shopVersion](t) >= 1 && t.BeganSince(1) }

type inspect struct{}

func (inspect) Answer(*entity.Turn, *Account) (bool, error) { return true, nil }

type (
	chime        struct{}
	awaitChime   struct{ HasInspected bool }
	awaitNothing struct{}
)

func (chime) Apply(_ *entity.Turn, a *Account) error {
	a.Ticks++
	return nil
}

func (c awaitChime) Apply(t *entity.Turn, a *Account) error {
	if err := t.Until(a.Ticks > 0, time.Hour); err != nil {
		return err
	}
	if inspects(t) && !c.HasInspected {
		note(t, "its later part counts on a step that it has not had")
	}
	a.Ticks--
	return entity.ContinueApply(t, awaitNothing{})
}

func (awaitNothing) Apply(t *entity.Turn, a *Account) error {
	if errors.Is(t.Until(a.Ticks > 0, time.Second), entity.ErrTimeout) {
		note(t, "has waited")
	}
	return nil
}

func (awaitChime) Failed(*entity.Turn, *Account, error)   {}
func (awaitNothing) Failed(*entity.Turn, *Account, error) {}

func (c handOut) Answer(t *entity.Turn, a *Account) (int, error) {
	return int(c.N), c.Flaw.spoil(c.Revised, func() {
		a.enter(t, c.Revised)
		a.Cents -= int(c.N)
	})
}

func (c fetch) plain(b *books) {
	own := b.turn(c.id())
	b.note(c.id(), "fetches")
	b.note(c.id(), "has waited")
	for i, from := range c.From {
		if !c.Givers[i].refused() {
			b.turn(fmt.Sprint(from)).Cents -= int(c.N)
			own.Cents += int(c.N)
		}
	}
}
