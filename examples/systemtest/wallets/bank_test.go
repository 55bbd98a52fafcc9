package wallets_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const (
	secret      = "of the bank"
	bankTimeout = 500 * time.Millisecond
)

// The account of a payout says what the bank does with its wires.
const (
	good     = "good"
	closed   = "closed"   // declines
	hesitant = "hesitant" // pays, and answers only a repeat
	mute     = "mute"     // pays, and answers no wire
	slow     = "slow"     // pays long after the caller has left, unless the payout was stopped by then
	deaf     = "deaf"     // gets no wire
)

// What the bank counts.
const (
	timedOutUnpaid = "time-outs before a payment"
	timedOutPaid   = "time-outs after a payment"
	stoppedUnpaid  = "doubts about an unpaid payout"
	stoppedPaid    = "doubts about a paid payout"
)

// bank knows a repeat only by its idempotency key, so without one it pays again.
type bank struct {
	counts *counts
	late   sync.WaitGroup // the wires of slow accounts

	mu      sync.Mutex
	answers map[string]bool  // by idempotency key
	paid    map[string]int64 // by payout
	stopped map[string]bool
}

type order struct {
	Payout, Account string
	Cents           int64
}

func newBank(c *counts) *bank {
	return &bank{counts: c, answers: map[string]bool{}, paid: map[string]int64{}, stopped: map[string]bool{}}
}

func (b *bank) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var o order
	if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
		http.Error(w, "the order has broken off", http.StatusBadRequest)
		return
	}
	key := r.Header.Get("Idempotency-Key")
	switch {
	case r.URL.Path == "/stops":
		fmt.Fprintf(w, `{"Paid": %t}`, b.stop(o))
	case o.Account == deaf:
		b.hang(r, false)
	case o.Account == slow:
		b.late.Go(func() {
			<-time.After(8 * bankTimeout)
			b.wire(key, o)
		})
		b.hang(r, false)
	default:
		if paid, isRepeat := b.wire(key, o); o.Account == mute || o.Account == hesitant && !isRepeat {
			b.hang(r, paid)
		} else {
			fmt.Fprintf(w, `{"Paid": %t}`, paid)
		}
	}
}

func (b *bank) wire(key string, o order) (paid, isRepeat bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if paid, isRepeat = b.answers[key]; isRepeat && key != "" {
		return paid, true
	}
	isRepeat = b.paid[o.Payout] > 0
	if paid = o.Account != closed && !b.stopped[o.Payout]; paid {
		b.paid[o.Payout] += o.Cents
	}
	b.answers[key] = paid
	return paid, isRepeat
}

func (b *bank) stop(o order) (paid bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	paid = b.paid[o.Payout] > 0
	if !b.stopped[o.Payout] {
		b.counts.add(map[bool]string{true: stoppedPaid, false: stoppedUnpaid}[paid])
	}
	b.stopped[o.Payout] = true
	return paid
}

// hang waits until the caller leaves. If that is early, it was killed, which is no time-out.
func (b *bank) hang(r *http.Request, paid bool) {
	began := time.Now()
	<-r.Context().Done()
	if time.Since(began) > bankTimeout*9/10 {
		b.counts.add(map[bool]string{true: timedOutPaid, false: timedOutUnpaid}[paid])
	}
}
