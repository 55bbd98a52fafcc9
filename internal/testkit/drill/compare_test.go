package drill_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// compare ends the load, and checks the answers, states, messages and results.
func (c *cluster) compare() {
	tills := c.countAnswers(c.load.finish())
	events := c.endLog()
	accounts := plainLoop(events)

	// The states are right once the last timers and calls have ended.
	crossings := c.awaitStates("n0", accounts, tills)
	if c.shape != single {
		c.awaitStates(drill.View, accounts, tills)
	}
	if crossings.OldToNext == 0 || crossings.NextToOld == 0 {
		c.t.Errorf("calls that the other release has ended: got %+v, want some each way", crossings)
	}

	c.await("the messages", func() error { return c.checkMessages(events) })
	results := c.checkResults()
	c.t.Logf("exact: %d events, %d accounts, %d answers, %d messages, %d results; %d processes",
		events, len(accounts), c.load.answered(), events/drill.EmitEvery, results, c.launched)
	c.t.Logf("of %d calls, next has ended %d of old, and old %d of next",
		events/drill.CallEvery, crossings.OldToNext, crossings.NextToOld)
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

// endLog ends the log at an event that no member has read yet, and returns its number.
func (c *cluster) endLog() int64 {
	events := time.Since(c.began).Milliseconds() + 2000
	file := filepath.Join(c.folder, drill.EndFile)
	must(c.t, os.WriteFile(file+".new", fmt.Append(nil, events), 0o600))
	must(c.t, os.Rename(file+".new", file))
	return events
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
	var got []int64
	for _, m := range c.readOutput(drill.Messages) {
		got = append(got, m.value)
	}
	slices.Sort(got)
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

type message struct{ value, cut int64 }

// readOutput returns messages by position. One may come again, but only with the same value.
func (c *cluster) readOutput(name string) map[string]message {
	text, err := os.ReadFile(filepath.Join(c.folder, name))
	must(c.t, err)
	all := map[string]message{}
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var position string
		var m message
		_, err := fmt.Sscan(line, &position, &m.value, &m.cut)
		must(c.t, err)
		if first, seen := all[position]; seen && first.value != m.value {
			c.t.Fatalf("position %s of %s had the values %d and %d", position, name, first.value, m.value)
		}
		all[position] = m
	}
	return all
}
