//go:build slow

package live_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

var transferCount = flag.Int("transfers", 20_000, "number of atomic transfers on a disk; a cluster makes a twentieth")

const (
	clientCount  = 16
	accountCount = 30
	firstEuros   = 100 // of each account
)

// TestEverySumIsExactThroughKillsAndADeploy lets clients make atomic transfers, while a reader asks all accounts in
// one transaction (I34). In the end, each account has what the replies to the clients say.
func TestEverySumIsExactThroughKillsAndADeploy(t *testing.T) {
	if !*runDeploys {
		t.Skip("needs -deploys")
	}
	programs := map[int]string{}
	for _, version := range []int{1, 2} {
		programs[version] = filepath.Join(t.TempDir(), "teller")
		flags := fmt.Sprint("-ldflags=-s -w -X main.release=", version)
		run(t, "go", "build", "-o", programs[version], flags, "./testdata/teller")
	}
	t.Run("disk", func(t *testing.T) {
		disk := func(_ *testing.T, store string) []backend.Config { return []backend.Config{backend.Disk(store)} }
		openCounter(startFleet(t, programs, disk), *transferCount).run(*killCount)
	})
	t.Run("elastic", func(t *testing.T) {
		openCounter(startFleet(t, programs, elastic), *transferCount/20).run(*killCount / 4)
	})
}

// counter is all that is outside the program of testdata/teller.
type counter struct {
	*fleet
	transfers int64
	cents     [accountCount]atomic.Int64 // by the replies

	begun, ended, refused, sums atomic.Int64
}

func openCounter(f *fleet, transfers int) *counter {
	c := &counter{fleet: f, transfers: int64(transfers)}
	for id := range c.cents {
		c.cents[id].Store(100 * firstEuros)
		c.post(fmt.Sprint("/accounts/", id, "/open"), "open", fmt.Sprintf(`{"Euros": %d}`, firstEuros))
	}
	return c
}

func (c *counter) run(kills int) {
	var users sync.WaitGroup
	c.t.Cleanup(users.Wait)
	for client := range clientCount {
		users.Go(func() {
			for n := c.begun.Add(1); n <= c.transfers && c.isRunning(); n = c.begun.Add(1) {
				c.transfer(client, n)
			}
		})
	}
	users.Go(func() {
		for c.ended.Load() < c.transfers && c.isRunning() {
			c.audit()
			<-time.After(20 * time.Millisecond)
		}
	})

	began := time.Now()
	c.killAndDeploy(kills)
	c.awaitTransfers(c.transfers)
	users.Wait()
	for id, got := range c.audit() {
		if want := c.cents[id].Load(); got != want {
			c.t.Errorf("account %d has %d cents, and by the replies %d", id, got, want)
		}
	}
	c.t.Logf("%d transfers, of which %d were refused, and %d exact sums, through %d kills in %v",
		c.ended.Load(), c.refused.Load(), c.sums.Load(), kills, time.Since(began).Round(time.Second))
	if c.sums.Load() < int64(kills) {
		c.t.Errorf("the reader has starved: it has got only %d sums", c.sums.Load())
	}
}

// killAndDeploy spreads the kills over the transfers. The deploy is by kills too, so it finds drafts.
func (c *counter) killAndDeploy(kills int) {
	for i := range kills + 1 {
		c.awaitTransfers(c.transfers * int64(i+1) / int64(kills+2))
		if i != kills/2 {
			m := c.members[rand.IntN(len(c.members))]
			c.replace(m.version, true, m)
			continue
		}
		for _, m := range c.members {
			c.replace(2, true, m)
		}
	}
}

// awaitTransfers waits until so many have ended. It has patience for each hundred.
func (c *counter) awaitTransfers(n int64) {
	for c.ended.Load() < n {
		next := min(c.ended.Load()+100, n)
		c.await("the transfers go on", func() error {
			if ended := c.ended.Load(); ended < next {
				return fmt.Errorf("%d have ended", ended)
			}
			return nil
		})
	}
}

func (c *counter) isRunning() bool { return c.t.Context().Err() == nil && !c.t.Failed() }

func (c *counter) transfer(client int, n int64) {
	from, to, euros := rand.IntN(accountCount), rand.IntN(accountCount), 1+rand.Int64N(firstEuros/2)
	body := fmt.Sprintf(`{"From": %d, "To": %d, "Euros": %d}`, from, to, euros)
	if _, hasCounted := c.post(fmt.Sprint("/tellers/", client, "/transfer"), fmt.Sprint(n), body); hasCounted {
		c.cents[from].Add(-100 * euros)
		c.cents[to].Add(100 * euros)
	} else {
		c.refused.Add(1)
	}
	c.ended.Add(1)
}

// audit checks the sum of all accounts, and returns their cents.
func (c *counter) audit() []int64 {
	key := fmt.Sprint(c.sums.Load())
	reply, _ := c.post("/tellers/reader/audit", key, fmt.Sprintf(`{"Accounts": %d}`, accountCount))
	if !c.isRunning() {
		return nil
	}

	var all struct{ Cents []int64 }
	err := json.Unmarshal([]byte(reply), &all)
	var sum int64
	for _, cents := range all.Cents {
		sum += cents
	}
	if err != nil || sum != 100*firstEuros*accountCount || slices.Min(all.Cents) < 0 {
		c.t.Errorf("a reader has seen %d cents in all: %s %v", sum, reply, err)
	}
	c.sums.Add(1)
	return all.Cents
}

// post repeats a request until it has an outcome. The only refusal is for lack of money, and no cycle shows.
func (c *counter) post(path, key, body string) (reply string, hasCounted bool) {
	for c.isRunning() {
		switch status, text := c.members[rand.IntN(len(c.members))].request(http.MethodPost, path, key, body); {
		case status == http.StatusOK || status == http.StatusNoContent:
			return text, true
		case status == http.StatusUnprocessableEntity && strings.Contains(text, "too little"):
			return text, false
		case status != http.StatusServiceUnavailable || strings.Contains(text, "in a cycle"):
			c.t.Errorf("POST %s %s: %d %s", path, body, status, text)
		}
		<-time.After(50 * time.Millisecond)
	}
	return "", false
}
