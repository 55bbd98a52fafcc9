package work

import (
	"encoding/binary"
	"strconv"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// This file finds the item that a message names, wherever that lies. A row is found by its aliases.

// commandPlaces are those of the commands that have come to the entity.
func commandPlaces() []Place { return []Place{Ready, Queue, Holder, Woken, Stalled, Resting, Behind} }

// ByID fetches what is pending under the id that an order names; nil if nothing is, or if that is in a stretch.
func (d *Desk) ByID(id string) *Item {
	has := func(x *Item) bool { return !x.IsStretch() && x.ID() == id }
	number, err := strconv.ParseUint(id, 10, 64)
	if err != nil {
		return d.Find(func(x *Item) bool { return x.call != "" && x.call == id }, Ready, Calls, Steps)
	}
	numbered := []Place{Timers, Schedules, Ready, Queue, Holder, Woken, Stalled, Resting, Steps, Behind, Presences}
	if x := d.Find(has, numbered...); x != nil {
		return x
	}
	return d.fetchByAlias(numberAlias(number), has)
}

// ByStep fetches the command that is a step of another entity; nil if it has ended.
func (d *Desk) ByStep(step uint64, name string) *Item {
	id := binary.AppendUvarint(nil, step)
	is := func(x *Item) bool {
		mayBe := x.name == name || x.KeepsSender() // a later part has another name
		return mayBe && x.headContains(id) && x.Head().Step == step
	}
	if x := d.Find(is, commandPlaces()...); x != nil {
		return x
	}
	return d.fetchByAlias(stepAlias(step), is)
}

// OfSaga fetches the command for which one life of a saga waits; nil if it has ended.
func (d *Desk) OfSaga(saga string, life uint64) *Item {
	is := func(x *Item) bool {
		h := x.Head()
		return h.Reply == pending.AnyReply && h.Life == life && h.Form.IsCommand() && x.Sender(d.key, &h) == saga
	}
	if x := d.Find(is, commandPlaces()...); x != nil {
		return x
	}
	return d.fetchByAlias(sagaAlias(life), is)
}

// ClaimOf returns the claim of the command that a request repeats; empty if none is here. It makes no move.
func (d *Desk) ClaimOf(request receipt.Ticket) receipt.Ticket {
	name := []byte(request.Name())
	var claim receipt.Ticket
	has := func(x *Item) bool {
		if !x.headContains(name) {
			return false
		}
		own := receipt.Ticket(x.Wait().Claim)
		if own != "" && own.Name() == request.Name() {
			claim = own
		}
		return claim != ""
	}
	if d.Find(has, Queue, Holder, Woken, Stalled, Resting) == nil && d.resting.rowCount() > 0 {
		d.read(func(t tree) { t.byAlias(claimAlias(request), has) })
	}
	return claim
}
