package wallets_test

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// What the clients count.
const (
	brokenOff = "requests that broke off"
	hardKills = "kills that broke a request off"
	deskFull  = "refused as desk_full"
	noFunds   = "refused as funds"
)

type counts struct {
	mu sync.Mutex
	of map[string]int
}

func (c *counts) add(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of[what]++
}

func (c *counts) all() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.of)
}

// load is the clients, and what they were told.
type load struct {
	t       *testing.T
	members []*member
	client  *http.Client
	counts  *counts

	begun, done atomic.Int64 // transfers
	allowed     atomic.Int64 // keeps the clients from finishing before the mishaps have

	mu       sync.Mutex
	lines    map[line]int64   // the cents of each line that a statement must have
	payouts  map[string]order // those that were accepted
	approved map[string]bool
	deposits []deposit
}

type line struct{ wallet, text string }

type deposit struct {
	ID, Wallet string
	Cents      int64
}

func walletOf(n int) string { return fmt.Sprint("w", n%wallets) }

func (l *load) expect(wallet, text string, cents int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines[line{wallet, text}] = cents
}

// request is tried on any member until its outcome is known.
type request struct {
	user, method, path, key string
	body                    any
	refusals                []string // the reasons for which it may be refused
	reply                   any
}

// do returns the reason of a refusal, or "" after a success. It fails the test for anything else.
func (l *load) do(ctx context.Context, r request) (reason string) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for ; ; <-time.After(rand.N(20 * time.Millisecond)) {
		status, body, err := l.try(ctx, l.members[rand.N(len(l.members))], r)
		var problem struct{ Code, Reason string }
		_ = json.Unmarshal(body, &problem) // a success has neither
		switch {
		case errors.Is(ctx.Err(), context.Canceled):
			return "the test has ended"
		case errors.Is(err, syscall.ECONNREFUSED):
			continue
		case err != nil && ctx.Err() == nil:
			l.counts.add(brokenOff)
			continue
		case status == http.StatusServiceUnavailable:
			l.counts.add("retried as " + problem.Code)
			continue
		case status == http.StatusGatewayTimeout && r.path == "/bank/deposits":
			// A webhook has no idempotency key, but its deposit counts once by its id.
			l.counts.add("retried as " + problem.Code)
			continue
		case status == http.StatusNoContent, status == http.StatusOK && json.Unmarshal(body, r.reply) == nil:
			return ""
		case status == http.StatusUnprocessableEntity && slices.Contains(r.refusals, problem.Reason):
			l.counts.add("refused as " + problem.Reason)
			return problem.Reason
		}
		l.t.Errorf("%s %s %+v: got %d %s (%v)", r.method, r.path, r.body, status, body, err)
		return "the test has failed"
	}
}

func (l *load) try(ctx context.Context, m *member, r request) (status int, body []byte, err error) {
	if r.body != nil {
		body, _ = json.Marshal(r.body)
	}
	attempt, err := http.NewRequestWithContext(ctx, r.method, "http://"+m.address+r.path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	attempt.GetBody = nil // or Go would repeat a request with a key by itself, and hide that it broke off
	attempt.Header.Set("Content-Type", "application/json")
	if r.key != "" {
		attempt.Header.Set("Idempotency-Key", r.key)
	}
	if r.user != "" {
		attempt.Header.Set("Authorization", "Bearer "+r.user)
	} else {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write(body)
		attempt.Header.Set("Signature", hex.EncodeToString(mac.Sum(nil)))
	}
	m.requests.Add(1)
	defer m.requests.Add(-1)
	response, err := l.client.Do(attempt)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return 0, nil, err
	}
	return response.StatusCode, body, nil
}

func (l *load) get(user, path string, reply any) {
	if l.do(l.t.Context(), request{user: user, method: http.MethodGet, path: path, reply: reply}) != "" {
		l.t.FailNow()
	}
}

// run is one client. All use all wallets, so their transfers queue behind each other, and form cycles.
func (l *load) run(ctx context.Context, client int) {
	var undecided string
	for n := l.begun.Add(1); n <= *transfers && ctx.Err() == nil; n = l.begun.Add(1) {
		for n > l.allowed.Load() && ctx.Err() == nil {
			<-time.After(5 * time.Millisecond)
		}
		for try := 0; ctx.Err() == nil && !l.transfer(ctx, fmt.Sprint("t", n, "-", try)); try++ {
			continue // only one that succeeds counts
		}
		l.done.Add(1)
		switch n % 20 {
		case 0:
			l.deposit(ctx, deposit{fmt.Sprint("d", n), walletOf(rand.N(wallets)), 1 + rand.N[int64](2000)})
		case 7, 13:
			next := l.payOut(ctx, fmt.Sprint("p", client, "-", n))
			l.decide(ctx, undecided)
			undecided = next
		}
	}
	l.decide(ctx, undecided)
}

func (l *load) transfer(ctx context.Context, name string) bool {
	n, cents := rand.N(wallets), 1+rand.N[int64](2000)
	from, to := walletOf(n), walletOf(n+1+rand.N(wallets-1))
	if rand.N(100) == 0 {
		to = "nobody"
	}
	if l.do(ctx, request{
		user: from, method: http.MethodPost, path: "/wallets/" + from + "/transfers", key: name,
		body: map[string]any{"To": to, "Cents": cents, "Note": name}, refusals: []string{"funds", "no_wallet"},
	}) != "" {
		return false
	}
	l.expect(from, "to "+to+": "+name, -cents)
	l.expect(to, "from "+from+": "+name, cents)
	return true
}

func (l *load) deposit(ctx context.Context, d deposit) {
	l.announce(ctx, d)
	l.expect(d.Wallet, "deposit "+d.ID, d.Cents)
	l.mu.Lock()
	l.deposits = append(l.deposits, d)
	old := l.deposits[rand.N(len(l.deposits))]
	l.mu.Unlock()
	l.announce(ctx, old) // a bank repeats its webhooks, and gives them no idempotency key
}

func (l *load) announce(ctx context.Context, d deposit) {
	l.do(ctx, request{method: http.MethodPost, path: "/bank/deposits", body: d})
}

// payOut returns the id of the payout, or "" if it was refused.
func (l *load) payOut(ctx context.Context, name string) string {
	accounts := []string{good, good, closed, hesitant, mute, slow, deaf}
	wallet := walletOf(rand.N(wallets))
	o := order{wallet + "/" + name, accounts[rand.N(len(accounts))], 1 + rand.N[int64](2000)}
	refusal := l.do(ctx, request{
		user: wallet, method: http.MethodPut, path: pathOf(o.Payout), key: name,
		body: map[string]any{"Account": o.Account, "Cents": o.Cents}, refusals: []string{"funds", "desk_full"},
	})
	if refusal != "" {
		return "" // a payout is atomic, so this one has left no line
	}
	l.expect(wallet, "payout "+o.Payout, -o.Cents)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.payouts[o.Payout] = o
	return o.Payout
}

func (l *load) decide(ctx context.Context, payout string) {
	if payout == "" {
		return
	}
	approve := rand.N(5) > 0
	l.do(ctx, request{
		user: "eve", method: http.MethodPost, path: pathOf(payout) + "/decision", key: "decision",
		body: map[string]any{"Approve": approve},
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.approved[payout] = approve
}

func pathOf(payout string) string { return "/wallets/" + strings.Replace(payout, "/", "/payouts/", 1) }
