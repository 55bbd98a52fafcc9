//go:build slow

package bed_test

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// wind is the errand that gives an account of its own four timers. They run in the order of their
// times, also if all are overdue, or if the first waits for a release. The second cancels the third.
type wind struct {
	Revised
	N         uint64
	Gap       time.Duration
	First     Flaw
	Elsewhere bool // the third goes to a shared account
}

// tick is the command of such a timer.
type tick struct {
	Revised
	N, Nth uint64
	Flaw   Flaw
}

func timerParts() []entity.Part { return []entity.Part{entity.Applies[wind](), entity.Applies[tick]()} }

func drawWind(d *dice, n uint64, x releases) wind {
	c := wind{N: n, Gap: oneOf(d, 5*time.Millisecond, 800*time.Millisecond), First: drawFlaw(d, x)}
	c.Elsewhere = c.First.MendedIn == 0 && d.draw(2) == 0 // a timer to another entity waits for none
	return c
}

func (c wind) id() string { return fmt.Sprint("clock ", c.N) }

func (c wind) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](c.id(), c)
}

func (c wind) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	third := t.ID()
	if c.Elsewhere {
		third = "1"
	}
	entity.SendAfter(t, 3*c.Gap, t.ID(), tick{c.Revised, c.N, 4, Flaw{}})
	a.Fallback = entity.SendAfter(t, 2*c.Gap, third, tick{c.Revised, c.N, 3, Flaw{}})
	entity.SendAfter(t, c.Gap, t.ID(), tick{c.Revised, c.N, 1, c.First})
	entity.SendAfter(t, c.Gap, t.ID(), tick{c.Revised, c.N, 2, Flaw{}})
	return nil
}

func (c tick) Apply(t *entity.Turn, a *Account) error {
	return c.Flaw.spoil(c.Revised, func() {
		a.enter(t, c.Revised)
		a.Ticks = mix(a.Ticks, c.Nth)
		if c.Nth == 2 {
			cancelled := t.Cancel(a.Fallback)
			note(t, fmt.Sprint("cancelled: ", cancelled))
			a.Fallback = 0
		}
	})
}

func (c wind) plain(b *books) {
	b.turn(c.id())
	ticks := []uint64{1, 2, 4}
	if c.First.refused() {
		b.reject(c.id(), "tick", c.N)
		ticks = ticks[1:]
	}
	for _, nth := range ticks {
		a := b.turn(c.id())
		a.Ticks = mix(a.Ticks, nth)
	}
	b.note(c.id(), "cancelled: true")
}
