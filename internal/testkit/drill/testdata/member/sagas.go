package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	// Trip is the saga that event I of the log begins.
	Trip struct {
		Saga             saga.State
		I                int64
		BookedBy, PaidBy drill.Release
	}

	hold   struct{ I int64 }
	unhold struct{ I int64 }
)

var approval = saga.Signal[Trip]{Step: "approval"}

func trips() entity.Part {
	return saga.New(time.Hour,
		saga.Call("book", book, undoer("book"), entity.CallLimits{}),
		saga.Tell("hold",
			func(x Trip) entity.Event { return entity.Telling(drill.AccountOf(x.I), hold{x.I}) },
			func(x Trip) entity.Event { return entity.Telling(drill.AccountOf(x.I), unhold{x.I}) }),
		saga.Wait[Trip](approval.Step, time.Hour),
		saga.Call("pay", pay, undoer("pay"), entity.CallLimits{}))
}

func (c hold) Apply(t *entity.Turn, a *Account) error {
	a.Balance.Held += c.I
	switch drill.FateOf(c.I) {
	case drill.Paid, drill.Declined:
		entity.SendAfter(t, callTime, drill.TripOf(c.I), approval)
	case drill.Cancelled:
		entity.SendAfter(t, callTime, drill.TripOf(c.I), saga.Cancel[Trip]{})
	}
	return nil
}

func (c unhold) Apply(_ *entity.Turn, a *Account) error {
	a.Balance.Unheld += c.I
	return nil
}

func book(ctx context.Context, callID string, x *Trip) error {
	x.BookedBy = release
	return callCompany(ctx, x.Saga.ID, "book", callID)
}

func pay(ctx context.Context, callID string, x *Trip) error {
	x.PaidBy = release
	err := callCompany(ctx, x.Saga.ID, "pay", callID)
	if err == nil && drill.FateOf(x.I) == drill.Declined {
		return entity.Final(errors.New("declined"))
	}
	return err
}

func undoer(step string) func(context.Context, string, string, Trip) error {
	return func(ctx context.Context, callID, undoneID string, x Trip) error {
		return errors.Join(noteTry(x.Saga.ID, step, undoneID), callCompany(ctx, x.Saga.ID, "undo_"+step, callID))
	}
}

func callCompany(ctx context.Context, trip, call, id string) error {
	if err := noteTry(trip, call, id); err != nil {
		return err
	}
	return takeTime(ctx)
}

// takeTime takes so long that each kill meets some tries.
func takeTime(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(500 * time.Millisecond):
		return nil
	}
}

func noteTry(trip, call, id string) error {
	return appendTo(drill.Tries, fmt.Appendln(nil, trip, call, id))
}

func routeTrips(in *entity.Instance[kinds]) {
	route("/approve", func(r *http.Request) (struct{}, error) {
		return struct{}{}, entity.Tell(r.Context(), in, r.FormValue("trip"), approval)
	})
}

func (x *Trip) summary() drill.Trip {
	return drill.Trip{Fate: drill.FateOf(x.I), Statuses: statusesOf(x.Saga), BookedBy: x.BookedBy, PaidBy: x.PaidBy}
}

func statusesOf(s saga.State) string {
	statuses := string(s.Status) + ":"
	for _, step := range s.Steps {
		statuses += " " + string(step.Status)
	}
	return statuses
}
