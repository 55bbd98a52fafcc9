package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

type (
	// Shelf has the collections.
	Shelf struct{}

	// Clerk numbers the commands for the desks, so that these can check their order.
	Clerk struct{ Filed int64 }

	// Desk has a long queue behind a command that waits.
	Desk struct{ Desk drill.Desk }

	// Parcel has a command of two parts, of which the second is postponed.
	Parcel struct {
		Parcel  drill.Parcel
		Arrived bool
	}

	shelve struct{ I int64 }
	item   struct {
		I   int64
		By  drill.Release
		Pad string // so that few rows fill a page
	}

	submit struct{ I int64 }
	file   struct {
		N, I int64
		Pad  string // so that few commands fill a page
	}
	// logEnd is a call that fails until the log has an end.
	logEnd struct{ entity.Returns[bool] }

	dispatch struct{ I int64 }
	receive  struct{ Limit time.Duration }
	arrive   struct{}
)

// The busy desk sleeps at one of so many commands, which arrive in about eight seconds.
const filesBetweenSleeps = 8000 / drill.FileEvery

var (
	items = entity.NewCollection[Shelf, entity.Seq, item]("items")
	bins  = entity.NewCollection[Shelf, int64, int64]("bins")

	padding = strings.Repeat("x", 100)
)

func partsOfDesks() []entity.Part {
	return []entity.Part{
		items.Part(),
		bins.Part(),
		entity.Applies[shelve](),
		entity.Applies[submit](),
		entity.Applies[file](),
		entity.Calls(tryLogEnd, entity.CallLimits{}),
		entity.Applies[dispatch](),
		entity.Applies[receive](),
		entity.Applies[arrive](),
	}
}

// useDesks is a part of the turn of event i.
func useDesks(t *entity.Turn, i int64) {
	if i%drill.ShelveEvery == 0 {
		entity.Send(t, strconv.Itoa(drill.ShelfOf(i)), shelve{i})
	}
	if i%drill.FileEvery == 0 {
		entity.Send(t, "clerk", submit{i})
	}
	if i%drill.ParcelEvery == 0 {
		entity.Send(t, drill.TripOf(i), dispatch{i})
	}
}

func (c shelve) Apply(t *entity.Turn, _ *Shelf) error {
	entity.Append(t, items, item{c.I, release, padding})
	sum, _ := bins.Get(t, drill.BinOf(c.I))
	bins.Put(t, drill.BinOf(c.I), sum+c.I)
	return nil
}

func (c submit) Apply(t *entity.Turn, clerk *Clerk) error {
	clerk.Filed++
	entity.Send(t, drill.LastingDesk, file{clerk.Filed, c.I, padding})
	entity.Send(t, drill.BusyDesk, file{clerk.Filed, c.I, padding})
	return nil
}

func (c file) Apply(t *entity.Turn, d *Desk) (err error) {
	switch {
	case t.ID() == drill.LastingDesk && c.N == 1:
		_, err = entity.CallStep(t, logEnd{}).Undo(nil).Wait()
	case t.ID() == drill.BusyDesk && c.N%filesBetweenSleeps == 1:
		err = t.Sleep(callTime)
	}
	d.Desk.Count++
	d.Desk.Sum += c.I
	if c.N != d.Desk.Count {
		d.Desk.Disorder++
	}
	return err
}

func tryLogEnd(context.Context, string, logEnd) (bool, error) {
	if _, err := os.Stat(filepath.Join(*folder, drill.EndFile)); err != nil {
		return false, entity.RetryAfter(errors.New("not yet"), time.Second)
	}
	return true, nil
}

func (c dispatch) Apply(t *entity.Turn, p *Parcel) error {
	p.Parcel.Log += "sent"
	p.Parcel.BegunBy = release
	if !drill.Arrives(c.I) {
		return entity.ContinueApply(t, receive{callTime})
	}
	entity.SendAfter(t, callTime, t.ID(), arrive{})
	return entity.ContinueApply(t, receive{time.Hour})
}

func (receive) Failed(*entity.Turn, *Parcel, error) {}

func (arrive) Apply(_ *entity.Turn, p *Parcel) error {
	p.Arrived = true
	return nil
}

// Apply returns no error, since the command has no caller, and its rejection would fail the next Close.
func (c receive) Apply(t *entity.Turn, p *Parcel) error {
	if err := t.Until(p.Arrived, c.Limit); errors.Is(err, entity.ErrTimeout) {
		p.Parcel.Log += ", expired"
	} else {
		p.Parcel.Log += ", received"
	}
	p.Parcel.EndedBy = release
	return nil
}

func summarizeDesks(all *drill.States, key string, s state) {
	if d := s.Of.Desk; d != nil {
		all.Desks[entity.ID(key)] = d.Desk
	}
	if p := s.Of.Parcel; p != nil {
		all.Parcels[entity.ID(key)] = p.Parcel
	}
}

func routeShelves(in *entity.Instance[kinds]) {
	route("/shelf", func(r *http.Request) (drill.Shelf, error) {
		return readShelf(r.Context(), in, r.FormValue("id"))
	})
}

func readShelf(ctx context.Context, in *entity.Instance[kinds], id string) (drill.Shelf, error) {
	shelf := drill.Shelf{Bins: map[int64]int64{}}
	for row, err := range entity.Read(ctx, in, items, id, entity.Span[entity.Seq]{}) {
		if err != nil {
			return shelf, err
		}
		shelf.Log = append(shelf.Log, drill.Shelved{Seq: int64(row.Key), Event: row.Value.I, By: row.Value.By})
	}
	for row, err := range entity.Read(ctx, in, bins, id, entity.Span[int64]{}) {
		if err != nil {
			return shelf, err
		}
		shelf.Bins[row.Key] = row.Value
	}
	return shelf, nil
}
