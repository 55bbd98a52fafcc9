package drill_test

import (
	"fmt"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// compareEntities checks the answers, states, messages and results.
func (c *cluster) compareEntities(events int64) {
	tills := c.countAnswers(c.load.numbers)
	accounts := plainLoop(events)

	// The states are right once the last timers and calls have ended.
	crossings := c.awaitStates("n0", accounts, tills)
	if c.shape != single {
		c.awaitStates(drill.View, accounts, tills)
	}
	c.wantCrossings("calls", events/drill.CallEvery, crossings)

	c.await("the messages", func() error { return c.checkMessages(events) })
	results := c.checkResults()
	c.t.Logf("exact: %d events, %d accounts, %d answers, %d messages, %d results",
		events, len(accounts), c.load.answered(), events/drill.EmitEvery, results)
}

func (c *cluster) wantCrossings(what string, all int64, got drill.Crossings) {
	if got.OldToNext == 0 || got.NextToOld == 0 {
		c.t.Errorf("%s that the other release has ended: got %+v, want some each way", what, got)
	}
	c.t.Logf("exact: %d %s; next has ended %d of old, and old %d of next", all, what, got.OldToNext, got.NextToOld)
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
		all[drill.AccountOf(i)] = b

		if i%drill.SendEvery == 0 {
			other := all[drill.AccountOf(i+1)]
			other.Credits += i
			all[drill.AccountOf(i+1)] = other
		}
	}
	return all
}

// awaitStates waits until a process has exactly these states, and no pending call.
func (c *cluster) awaitStates(id string, accounts map[string]drill.Balance, tills map[string]int64) drill.Crossings {
	var got drill.States
	c.await("the states at "+id, func() (err error) {
		got, err = c.process(id).states()
		if err != nil {
			return err
		}
		for account, want := range accounts {
			if got.Accounts[account] != want {
				return fmt.Errorf("account %s: got %+v, want %+v", account, got.Accounts[account], want)
			}
		}
		if len(got.Accounts) != len(accounts) || got.Calls > 0 {
			return fmt.Errorf("got %d accounts and %d calls, want %d and none",
				len(got.Accounts), got.Calls, len(accounts))
		}
		if !maps.Equal(got.Tills, tills) {
			return fmt.Errorf("tills: got %v, want %v", got.Tills, tills)
		}
		return nil
	})
	return got.Crossings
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
