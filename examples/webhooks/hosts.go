package main

import (
	"encoding/json"
	"net/http"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"
)

const customers = 1000

// temper is how the host of a customer behaves.
type temper string

const (
	sound temper = "sound"
	dead  temper = "dead" // never answers
	slow  temper = "slow" // answers after a second
	busy  temper = "busy" // answers 429 to the first try of each event
)

// temperOf gives every tenth customer a host with trouble.
func temperOf(customer int) temper {
	if customer%10 != 0 {
		return sound
	}
	return []temper{dead, slow, busy}[customer/10%3]
}

// arrival is what a host has seen of one event.
type arrival struct {
	temper temper
	delay  time.Duration // from the event to its first try
	ids    []string      // the header Webhook-Id of each try
	taken  int           // the tries that it has answered with 200
}

// hosts is a mock of all customers' hosts. The path /17 is that of customer 17, and any path that
// is no number answers 410.
type hosts struct {
	revived chan struct{} // close it, and the dead hosts are sound

	mu       sync.Mutex // guards arrivals
	arrivals map[string]arrival
}

func newHosts() *hosts {
	return &hosts{revived: make(chan struct{}), arrivals: map[string]arrival{}}
}

func (h *hosts) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Find out who is meant, and note the try.
	customer, err := strconv.Atoi(path.Base(r.URL.Path))
	if err != nil {
		w.WriteHeader(http.StatusGone)
		return
	}
	var e event
	err = json.NewDecoder(r.Body).Decode(&e)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	temper := temperOf(customer)
	tries := h.noteTry(e, temper, r.Header.Get("Webhook-Id"))

	// Answer as that host does.
	switch {
	case temper == dead && !h.isRevived():
		select {
		case <-r.Context().Done():
		case <-h.revived:
		}
		w.WriteHeader(http.StatusBadGateway)
	case temper == busy && tries == 1:
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	case temper == slow:
		<-time.After(time.Second)
		h.take(e)
	default:
		h.take(e)
	}
}

func (h *hosts) isRevived() bool {
	select {
	case <-h.revived:
		return true
	default:
		return false
	}
}

// noteTry returns how many tries of the event have come.
func (h *hosts) noteTry(e event, t temper, id string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	a, known := h.arrivals[e.ID]
	if !known {
		a = arrival{temper: t, delay: time.Since(e.At)}
	}
	a.ids = append(a.ids, id)
	h.arrivals[e.ID] = a
	return len(a.ids)
}

func (h *hosts) take(e event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a := h.arrivals[e.ID]
	a.taken++
	h.arrivals[e.ID] = a
}

// seen returns the arrivals at the hosts of some tempers.
func (h *hosts) seen(tempers ...temper) []arrival {
	h.mu.Lock()
	defer h.mu.Unlock()
	var some []arrival
	for _, a := range h.arrivals {
		if slices.Contains(tempers, a.temper) {
			some = append(some, a)
		}
	}
	return some
}
