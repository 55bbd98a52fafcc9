//go:build slow

package stores_test

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/sheaf-go/sheaf"
)

// The script has rounds of payments. A source brings round 0, a plain producer round 1, and a resumable producer the rest.
const (
	earlyPin   = 1 // round that the pin "early" keeps; the floor passes it
	lastTaken  = 7 // last round whose messages the sinks took
	latePin    = 8 // round that the pin "late" keeps
	lastSealed = 9 // the next round was being sealed at the crash
	accounts   = 48
)

// Virtual times. The writer begins at the start of the year 2000, like every bubble of synctest.
var (
	reopened = time.Date(2000, 1, 2, 0, 0, 0, 0, time.UTC)
	due      = reopened.Add(time.Minute) // of all wake-ups
)

type payment struct {
	Account string
	Cents   int64
	Remind  bool // set a wake-up
	Close   bool // delete the key
}

type account struct {
	Cents     int64
	Payments  int
	Reminders int
}

// notice is the message that every update and every wake-up emits.
type notice struct {
	Account string
	State   account
}

// round returns the payments of a round. After the first, each changes a sixth of the accounts, so that a state is
// spread over several segments.
func round(r int) (all []payment) {
	for i := range accounts {
		if r == 0 || i%6 == r%6 {
			all = append(all, payment{fmt.Sprintf("account-%02d", i), int64(100*r + i), i%5 == 0, r > 0 && (i+r)%7 == 0})
		}
	}
	return all
}

// firstOf returns the position of a round's first payment. Positions have gaps between the rounds.
func firstOf(r int) uint64 { return uint64(100 * r) }

func app(s *sinks) sheaf.App[string, payment, account] {
	notices := sheaf.NewOutput[notice]("notices")
	total := sheaf.NewResult("total", func(sum *int64, _ string, a *account) { *sum += a.Cents }, func(sum *int64, part int64) { *sum += part })
	return sheaf.App[string, payment, account]{
		Name:    "accounts",
		Version: 1,
		KeyOf:   func(p payment) string { return p.Account },
		Update: func(t *sheaf.Turn, a *account, p payment) error {
			a.Cents += p.Cents
			a.Payments++
			notices.Emit(t, notice{p.Account, *a})
			if p.Close {
				t.Delete()
			} else if p.Remind {
				t.WakeAt(due)
			}
			return nil
		},
		Wake: func(t *sheaf.Turn, key string, a *account) error {
			a.Reminders++
			notices.Emit(t, notice{key, *a})
			return nil
		},
		Outputs: []sheaf.Outlet{notices.To(&s.Notices), total.To(&s.Totals)},
	}
}

// opening is the source of round 0, and its reader.
type opening struct{ rest []payment }

func (*opening) Log() string  { return "opening balances" }
func (*opening) Close() error { return nil }

func (*opening) Open(_ context.Context, position uint64) (sheaf.Reader[payment], error) {
	return &opening{round(0)[position:]}, nil
}

func (o *opening) Read(_ context.Context, into []payment, _ []uint64) (int, error) {
	if len(o.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(into, o.rest)
	o.rest = o.rest[n:]
	return n, nil
}

// model runs the script without Sheaf.
type model struct {
	states  map[string]account
	wakes   map[string]bool
	notices map[string][]account
	totals  []int64 // by round
}

func modelAfter(last int) *model {
	m := &model{states: map[string]account{}, wakes: map[string]bool{}, notices: map[string][]account{}}
	for r := range last + 1 {
		for _, p := range round(r) {
			a := m.states[p.Account]
			m.set(p.Account, account{Cents: a.Cents + p.Cents, Payments: a.Payments + 1})
			if p.Close {
				delete(m.states, p.Account)
				delete(m.wakes, p.Account)
			} else if p.Remind {
				m.wakes[p.Account] = true
			}
		}
		var total int64
		for _, a := range m.states {
			total += a.Cents
		}
		m.totals = append(m.totals, total)
	}
	return m
}

func (m *model) wake() {
	for key := range m.wakes {
		a := m.states[key]
		a.Reminders++
		m.set(key, a)
	}
}

func (m *model) set(key string, a account) {
	m.states[key] = a
	m.notices[key] = append(m.notices[key], a)
}
