package main

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/sheaf-go/sheaf/entity"
)

// request books something with a company, or cancels the booking that an earlier request has made.
type request struct {
	Company, Trip, What string
	ID, Cancels         string
}

// services is the client of the companies. It returns what they have booked.
type services func(context.Context, request) (string, error)

func (s services) bookFlight(ctx context.Context, callID string, t *Trip) (err error) {
	t.Ticket, err = s(ctx, request{Company: "airline", Trip: t.Saga.ID, What: "a seat to " + t.City, ID: callID})
	return err
}

func (s services) cancelFlight(ctx context.Context, callID, undoneID string, t Trip) error {
	_, err := s(ctx, request{Company: "airline", Trip: t.Saga.ID, ID: callID, Cancels: undoneID})
	return err
}

func (s services) bookRoom(ctx context.Context, callID string, t *Trip) (err error) {
	t.Room, err = s(ctx, request{Company: "hotel", Trip: t.Saga.ID, What: "a room in " + t.City, ID: callID})
	return err
}

func (s services) cancelRoom(ctx context.Context, callID, undoneID string, t Trip) error {
	_, err := s(ctx, request{Company: "hotel", Trip: t.Saga.ID, ID: callID, Cancels: undoneID})
	return err
}

// charge uses the results of the earlier steps.
func (s services) charge(ctx context.Context, callID string, t *Trip) (err error) {
	if t.Card == "stolen" {
		return entity.Final(errors.New("the card is declined"))
	}
	what := t.Card + " paid for " + t.Ticket + " and " + t.Room
	t.Receipt, err = s(ctx, request{Company: "bank", Trip: t.Saga.ID, What: what, ID: callID})
	return err
}

func (s services) refund(ctx context.Context, callID, undoneID string, t Trip) error {
	_, err := s(ctx, request{Company: "bank", Trip: t.Saga.ID, ID: callID, Cancels: undoneID})
	return err
}

// companies stands for an airline, a hotel and a bank. They book once for each id. They also remember
// a cancellation whose booking has not come, since that may still be on the network.
type companies struct {
	mu        sync.Mutex           // guards the fields below
	bookings  map[string][]request // by trip
	cancelled map[string]bool      // by the id of the booking
}

func newCompanies() *companies {
	return &companies{bookings: map[string][]request{}, cancelled: map[string]bool{}}
}

func (c *companies) serve(_ context.Context, r request) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case r.Cancels != "":
		c.cancelled[r.Cancels] = true
	case c.cancelled[r.ID]:
		return "", entity.Final(errors.New("the booking was cancelled"))
	case !slices.Contains(c.bookings[r.Trip], r):
		c.bookings[r.Trip] = append(c.bookings[r.Trip], r)
	}
	return r.What, nil
}

// held returns a company for each booking of a trip that stands.
func (c *companies) held(trip string) (all []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.bookings[trip] {
		if !c.cancelled[r.ID] {
			all = append(all, r.Company)
		}
	}
	return all
}
