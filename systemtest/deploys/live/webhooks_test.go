//go:build slow

package live_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

var killCount = flag.Int("kills", 20, "number of kills beside webhooks or transfers; at least 2")

// timing says when the webhook of an order comes.
type timing string

const (
	punctual timing = "punctual" // the order begins before the deploy, and the webhook comes after it
	double   timing = "double"   // the same, with two webhooks that contradict each other
	early    timing = "early"    // before the bank has answered the charge
	late     timing = "late"     // after the order has expired
	narrow   timing = "narrow"   // at about the deadline, so either may win
)

const (
	paymentCount = 1000
	shortLimit   = 2 * time.Second        // of the orders whose webhooks are late or narrow
	roundLength  = 500 * time.Millisecond // the requests of a round and its kill are spread over it
)

func TestOrdersWaitForWebhooksThroughKillsAndADeploy(t *testing.T) {
	if !*runDeploys {
		t.Skip("needs -deploys")
	}
	programs := map[int]string{}
	for _, version := range []int{1, 2} {
		programs[version] = filepath.Join(t.TempDir(), "payments")
		flags := fmt.Sprint("-ldflags=-s -w -X main.release=", version)
		run(t, "go", "build", "-o", programs[version], flags, "./testdata/payments")
	}
	disk := func(_ *testing.T, store string) []backend.Config { return []backend.Config{backend.Disk(store)} }
	for name, configs := range map[string]shape{"disk": disk, "elastic": elastic} {
		t.Run(name, func(t *testing.T) {
			b := openBank(t)
			b.fleet = startFleet(t, programs, configs)
			for _, p := range b.payments {
				b.spawn(func() { b.pay(p) })
				b.spawn(func() { b.confirm(p, "paid") })
				if p.timing == double {
					b.spawn(func() { b.confirm(p, "declined") })
				}
			}
			b.killAndDeploy()
			b.audit()
		})
	}
}

// payment is what the bank and the customer know of one order.
type payment struct {
	euros             int // also its id
	timing            timing
	charged, answered chan struct{}
	reply             string // set before answered is closed

	mu       sync.Mutex // guards the fields below
	callIDs  []string
	entries  []string // one for each of those
	accepted []string // the statuses of the webhooks that the order has taken
}

func (p *payment) path() string         { return fmt.Sprint("/orders/", p.euros) }
func (p *payment) outlastsDeploy() bool { return p.timing == punctual || p.timing == double }

// bank is all that is outside the program of testdata/payments.
type bank struct {
	*fleet
	payments []*payment
	rounds   []chan struct{} // each is closed shortly before a kill
	clients  sync.WaitGroup
	running  atomic.Int64 // counts these
}

func openBank(t *testing.T) *bank {
	b := new(bank)
	for range max(*killCount, 2) {
		b.rounds = append(b.rounds, make(chan struct{}))
	}
	timings := append(slices.Repeat([]timing{punctual}, 6), double, early, late, narrow)
	for n := range paymentCount {
		p := &payment{euros: n + 1, timing: timings[n%len(timings)]}
		p.charged, p.answered = make(chan struct{}), make(chan struct{})
		b.payments = append(b.payments, p)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{order}/{text}", b.book)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	t.Cleanup(b.clients.Wait)
	t.Setenv("BANK", server.URL)
	return b
}

// book makes one entry for each call id.
func (b *bank) book(_ http.ResponseWriter, r *http.Request) {
	euros, _ := strconv.Atoi(r.PathValue("order")) // the test has chosen it
	p, callID := b.payments[euros-1], r.Header.Get("Idempotency-Key")
	p.mu.Lock()
	if len(p.entries) == 0 {
		close(p.charged)
	}
	if !slices.Contains(p.callIDs, callID) {
		p.callIDs = append(p.callIDs, callID)
		p.entries = append(p.entries, r.PathValue("text"))
	}
	p.mu.Unlock()

	// The bank cannot wait for the response to the webhook, which is queued until this call ends.
	if p.timing == early {
		<-time.After(200 * time.Millisecond)
	}
}

func (b *bank) spawn(client func()) {
	b.running.Add(1)
	b.clients.Go(func() {
		defer b.running.Add(-1)
		client()
	})
}

// after waits for an event and then for a time, unless the test ends first.
func (b *bank) after(event <-chan struct{}, delay time.Duration) {
	select {
	case <-event:
		<-time.After(delay)
	case <-b.t.Context().Done():
	}
}

// insist repeats a request on any member until its outcome is known, or the test ends.
func (b *bank) insist(path, key, body string) (status int, response string) {
	for b.t.Context().Err() == nil {
		status, response = b.members[rand.N(len(b.members))].request(http.MethodPost, path, key, body)
		if status != http.StatusServiceUnavailable {
			return status, strings.TrimSpace(response)
		}
		<-time.After(rand.N(2 * time.Second))
	}
	return 0, ""
}

func (b *bank) pay(p *payment) {
	rounds := b.rounds
	if p.outlastsDeploy() {
		rounds = rounds[:len(rounds)/2]
	}
	b.after(rounds[rand.N(len(rounds))], rand.N(roundLength))
	p.reply = b.ask(p)
	close(p.answered)
}

// ask gives or repeats the customer's request, and returns its reply or "expired".
func (b *bank) ask(p *payment) string {
	limit := time.Hour
	if p.timing == late || p.timing == narrow {
		limit = shortLimit
	}
	status, reply := b.insist(p.path()+"/pay", "pay", fmt.Sprintf(`{"Euros": %d, "Limit": %d}`, p.euros, limit))
	if status == http.StatusUnprocessableEntity && strings.Contains(reply, entity.ErrTimeout.Error()) {
		return "expired"
	}
	return reply
}

// confirm sends a webhook at its time.
func (b *bank) confirm(p *payment, result string) {
	switch p.timing {
	case punctual, double:
		rounds := b.rounds[len(b.rounds)/2:]
		b.after(rounds[(p.euros-1)*len(rounds)/paymentCount], rand.N(roundLength))
	case early:
		b.after(p.charged, 0)
	case late:
		b.after(p.answered, 0)
	case narrow:
		b.after(p.charged, shortLimit-roundLength/2+rand.N(roundLength))
	}
	switch status, response := b.insist(p.path()+"/webhook", result, fmt.Sprintf(`{"Status": %q}`, result)); {
	case status == http.StatusNoContent:
		p.mu.Lock()
		defer p.mu.Unlock()
		p.accepted = append(p.accepted, result)
	case status != 0 && !strings.Contains(response, "the order is closed"):
		b.t.Errorf("the %s webhook of order %d got %d %s", p.timing, p.euros, status, response)
	}
}

// killAndDeploy kills a member in each round, and deploys release 2 after half of the rounds.
func (b *bank) killAndDeploy() {
	for n, round := range b.rounds {
		if n == len(b.rounds)/2 {
			for _, p := range b.payments {
				if p.outlastsDeploy() {
					b.awaitOrder(p, "processing, pending: true")
				}
			}
			for _, m := range b.members {
				b.replace(2, false, m)
			}
		}
		close(round)
		<-time.After(rand.N(2 * roundLength))
		victim := b.members[rand.N(len(b.members))]
		b.replace(victim.version, true, victim)
		b.await("the member answers", func() error {
			status, response := victim.request(http.MethodPost, "/orders/none/webhook", fmt.Sprint(n), "{}")
			if status != http.StatusUnprocessableEntity {
				return fmt.Errorf("%d %s", status, response)
			}
			return nil
		})
	}
}

func (b *bank) awaitOrder(p *payment, want string) {
	b.await(fmt.Sprintf("the %s order %d is %s", p.timing, p.euros, want), func() error {
		got, err := b.members[0].get(p.path())
		if err == nil && got != want {
			return fmt.Errorf("it is %s", got)
		}
		return err
	})
}

// audit checks that the webhooks, the state, the customer and the bank agree on one outcome for each order.
func (b *bank) audit() {
	b.await("all requests have their responses", func() error {
		if n := b.running.Load(); n > 0 {
			return fmt.Errorf("%d have none", n)
		}
		return nil
	})
	counts := map[string]int{}
	for _, p := range b.payments {
		outcome, reply := "expired", "expired"
		if len(p.accepted) > 0 {
			outcome = p.accepted[0]
			reply = fmt.Sprintf(`{"Status":%q,"Cents":%d}`, outcome, 100*p.euros)
		}
		counts[string(p.timing)+" "+outcome]++
		if len(p.accepted) > 1 || p.timing != narrow && (outcome == "expired") != (p.timing == late) {
			b.t.Errorf("the %s order %d has taken the webhooks %q", p.timing, p.euros, p.accepted)
		}
		if again := b.ask(p); p.reply != reply || again != reply {
			b.t.Errorf("the %s order %d has replied %s and then %s, want %s", p.timing, p.euros, p.reply, again, reply)
		}

		// Once nothing is pending, the bank has had all calls.
		b.awaitOrder(p, outcome+", pending: false")
		p.mu.Lock()
		if want := []string{"charge", outcome}; !slices.Equal(p.entries, want) {
			b.t.Errorf("the %s order %d has the entries %q, want %q", p.timing, p.euros, p.entries, want)
		}
		p.mu.Unlock()
	}
	b.t.Logf("%d kills: %v", len(b.rounds), counts)
}
