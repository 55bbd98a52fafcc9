package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
)

// standIn plays the bank, in memory. It declines the account "closed".
type standIn struct {
	mu      sync.Mutex
	answers map[string]bool  // by idempotency key
	paid    map[string]int64 // cents by payout; 0 if it was stopped in time
}

func newStandIn() *standIn {
	return &standIn{answers: map[string]bool{}, paid: map[string]int64{}}
}

// startStandIn points b to a stand-in on loopback. It also adds a route on which anybody can pay in
// play money: that signs its body as the bank would, and passes it to the webhook.
func startStandIn(b *bank, mux *http.ServeMux) *httptest.Server {
	server := httptest.NewServer(newStandIn())
	b.url = server.URL
	b.secret = rand.Text()
	mux.HandleFunc("POST /stand-in/deposits", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(io.LimitReader(r.Body, 1024)) // the webhook refuses a broken one
		webhook := httptest.NewRequestWithContext(r.Context(), "POST", "/bank/deposits", bytes.NewReader(body))
		webhook.Header.Set("Content-Type", r.Header.Get("Content-Type"))
		webhook.Header.Set("Signature", b.sign(body))
		mux.ServeHTTP(w, webhook)
	})
	return server
}

func (s *standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var order wire
	key := r.Header.Get("Idempotency-Key")
	if err := json.NewDecoder(r.Body).Decode(&order); err != nil || key == "" {
		http.Error(w, "the order is malformed, or has no idempotency key", http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, repeated := s.answers[key]; !repeated {
		cents, known := s.paid[order.Payout]
		stopped := known && cents == 0
		if r.URL.Path == "/wires" && !stopped && order.Account != "closed" {
			cents += order.Cents
		}
		s.paid[order.Payout] = cents
		s.answers[key] = cents > 0
	}
	_, _ = fmt.Fprintf(w, `{"Paid": %t}`, s.answers[key])
}
