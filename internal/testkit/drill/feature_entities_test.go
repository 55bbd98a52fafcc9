package drill_test

import (
	"fmt"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// compareEntities checks the answers, states, messages and results.
func (c *cluster) compareEntities(_ drill.States, events int64) {
	tills := c.countAnswers(c.load.numbers)
	var got drill.States
	for _, id := range []string{"n0", drill.View} {
		if c.process(id) == nil {
			continue
		}
		got = c.awaitStates(id, func(s drill.States) error { return checkAccounts(s, events) })
		if !maps.Equal(got.Tills, tills) {
			c.t.Fatalf("the tills at %s: got %v, want %v", id, got.Tills, tills)
		}
	}
	if c.shape != single {
		want := drill.Balance{Credits: events * (events + 1) / 2}
		c.awaitStates("n0", func(s drill.States) error {
			if got := s.Accounts[drill.InletAccount]; got != want {
				return fmt.Errorf("the account of the inlet: got %+v, want %+v", got, want)
			}
			return nil
		})
	}
	c.wantCrossings("calls", events/drill.CallEvery, got.Crossings)

	c.await("the messages", func() error { return c.checkMessages(events) })
	results := c.checkResults()
	c.t.Logf("exact: %d events, %d accounts, %d answers, %d messages, %d results",
		events, len(got.Accounts), c.load.answered(), events/drill.EmitEvery, results)
}

func (c *cluster) wantCrossings(what string, all int64, got drill.Crossings) {
	if got == 0 {
		c.t.Errorf("the next release has ended none of the %s of the old", what)
	}
	c.t.Logf("exact: %d %s; next has ended %d of old", all, what, got)
}

// countAnswers expects that each till has given out the numbers from 1 on, each once. It returns
// the last one of each.
func (c *cluster) countAnswers(numbers map[string][]int64) map[string]int64 {
	last := map[string]int64{}
	for till, got := range numbers {
		slices.Sort(got)
		if !areMultiples(got, 1) {
			c.t.Fatalf("till %s has answered %v, want 1 to %d", till, got, len(got))
		}
		last[till] = int64(len(got))
	}
	return last
}

// areMultiples reports whether the values are step, twice that, and so on.
func areMultiples(values []int64, step int64) bool {
	for i, v := range values {
		if v != step*int64(i+1) {
			return false
		}
	}
	return true
}

// plainLoop returns the accounts after some events of the log.
func plainLoop(events int64) map[string]drill.Balance {
	all := map[string]drill.Balance{}
	for i := int64(1); i <= events; i++ {
		b := all[drill.AccountOf(i)]
		b.Count++
		b.Sum += i
		b.Last = i
		if i%drill.TimerEvery == 0 {
			b.Ticks += i
		}
		if i%drill.CallEvery == 0 {
			b.Charged += 2 * i
		}
		if i%drill.SagaEvery == 0 {
			b.Held += i
			if fate := drill.FateOf(i); fate == drill.Cancelled || fate == drill.Declined {
				b.Unheld += i
			}
		}
		if i%drill.BookingEvery == 0 && drill.IsRefused(i) {
			b.Refused += i
		}
		all[drill.AccountOf(i)] = b

		if i%drill.SendEvery == 0 {
			other := all[drill.AccountOf(i+1)]
			other.Credits += i
			all[drill.AccountOf(i+1)] = other
		}
	}
	return all
}

// checkAccounts fails unless the accounts are those of the plain loop, and no call is pending.
func checkAccounts(got drill.States, events int64) error {
	want := plainLoop(events)
	if inlet, found := got.Accounts[drill.InletAccount]; found {
		want[drill.InletAccount] = inlet // only a cluster feeds it to the end
	}
	for account := range want {
		if got.Accounts[account] != want[account] {
			return fmt.Errorf("account %s: got %+v, want %+v", account, got.Accounts[account], want[account])
		}
	}
	if len(got.Accounts) != len(want) || got.Calls > 0 {
		return fmt.Errorf("got %d accounts and %d calls, want %d and none", len(got.Accounts), got.Calls, len(want))
	}
	return nil
}

// awaitStates waits until the states of a process pass a check, and returns them.
func (c *cluster) awaitStates(id string, check func(drill.States) error) (got drill.States) {
	c.t.Helper()
	c.await("the states at "+id, func() (err error) {
		if got, err = c.process(id).states(); err != nil {
			return err
		}
		return check(got)
	})
	return got
}

// checkMessages fails unless each event that emits has done so at exactly one position.
func (c *cluster) checkMessages(events int64) error {
	got := c.sortedOutput(drill.Messages)
	if want := events / drill.EmitEvery; int64(len(got)) != want || !areMultiples(got, drill.EmitEvery) {
		return fmt.Errorf("got %d messages, want the first %d multiples of %d", len(got), want, drill.EmitEvery)
	}
	return nil
}

// checkResults expects that each result counts exactly the events before its cut. It returns the
// number of results.
func (c *cluster) checkResults() int {
	if c.shape != static {
		return 0
	}
	results := c.readOutput(drill.Totals)
	if len(results) == 0 {
		c.t.Error("there is no result")
	}
	for position, m := range results {
		if m.value != m.cut {
			c.t.Fatalf("result %s counts %d events at the cut %d", position, m.value, m.cut)
		}
	}
	return len(results)
}
