//go:build slow

package bed_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// In a burst, the timers of some accounts are due in the same millisecond. Each sends two commands,
// of which one sends two large ones. Together these weigh twice as much as Config.SendBytes allows
// in an epoch, so they would be taken for a loop unless wake-ups are paced.
const (
	burstBound  = 32 << 10
	subscribers = 4
	renewals    = 12 // of each subscriber
	postBytes   = 550
)

// The shared accounts that take part.
const (
	biller    = "1"
	archive   = "2"
	deputy    = "3" // runs a third of the renewals
	delegated = 3
)

type (
	// subscribe is the errand of one account of the burst.
	subscribe struct {
		Revised
		N uint64
	}
	renew struct {
		Revised
		N uint64
	}
	bill struct {
		Revised
		N uint64
	}
	post struct {
		Revised
		N    uint64
		Text string
	}
)

func burstParts() []entity.Part {
	return []entity.Part{
		entity.Applies[subscribe](), entity.Applies[renew](), entity.Applies[bill](), entity.Applies[post](),
	}
}

func burst() (all []errand) {
	for n := range uint64(subscribers) {
		all = append(all, subscribe{N: n})
	}
	return all
}

func (c subscribe) id() string { return fmt.Sprint("subscriber ", c.N) }

func (c subscribe) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](c.id(), c)
}

// renewal returns the number of one, and the account that runs it.
func (c subscribe) renewal(i uint64) (n uint64, id string) {
	if i%delegated == 0 {
		return c.N*renewals + i, deputy
	}
	return c.N*renewals + i, c.id()
}

func (c subscribe) Apply(t *entity.Turn, a *Account) error {
	const period = 2 * time.Second
	a.enter(t, c.Revised)
	due := t.Now().Truncate(period).Add(period)
	for i := range uint64(renewals) {
		n, id := c.renewal(i)
		entity.SendAfter(t, due.Sub(t.Now()), id, renew{c.Revised, n})
	}
	return nil
}

func (c renew) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	entity.Send(t, biller, bill(c))
	entity.Send(t, archive, post{c.Revised, c.N, ""})
	return nil
}

func (c bill) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	for _, id := range []string{archive, deputy} {
		entity.Send(t, id, post{c.Revised, c.N, strings.Repeat("x", postBytes)})
	}
	return nil
}

func (c post) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	a.Posts.add(fact{ID: c.N})
	return nil
}

func (c subscribe) plain(b *books) {
	b.turn(c.id())
	for i := range uint64(renewals) {
		n, id := c.renewal(i)
		b.turn(id)
		b.turn(biller)
		for _, to := range []string{archive, archive, deputy} {
			b.turn(to).Posts.add(fact{ID: n})
		}
	}
}
