package work

import (
	"math"
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Desk makes the moves of one turn on the work of one entity, in place.
type Desk struct {
	*Work

	key     string
	pending *Pending
	storage Storage

	// wasBusy says that the entity has been busy, or has had a review, at some time of the turn.
	wasBusy bool

	hasMovedRows bool
	damage       error

	hostsBefore *[]pending.Host // nil until the turn changes a presence
}

// Storage says where the rows of an entity are.
type Storage struct {
	Head  **[]byte // the field of its state
	Pager Pager
}

// Pager is the vnode.
type Pager interface {
	// Pages returns those for one edit in this turn.
	Pages() rows.Pages
}

// Open begins a turn of the entity with a key. See [Upgrade] for a state whose list has no order.
func Open(key string, p *Pending, storage Storage) Desk {
	w := Of(*p)
	if w != noWork {
		p.work = w
	}
	return Desk{Work: w, key: key, pending: p, storage: storage, wasBusy: w.IsBusy()}
}

// WasBusy reports whether the entity has been busy during the turn, or its review has changed.
func (d *Desk) WasBusy() bool { return d.wasBusy }

// HasMovedRows reports whether the turn must be stored for the sake of its pages.
func (d *Desk) HasMovedRows() bool { return d.hasMovedRows }

// Damage returns why the turn could not read some rows of a shelf; nil if it could. The moves leave such
// rows where they are, and let nothing overtake them.
func (d *Desk) Damage() error { return d.damage }

// EndTurn follows the last move of a turn. A shelf keeps so many items in the state, and with 0 all. The
// timers that are due by a time stay there too.
func (d *Desk) EndTurn(shelfSize int, due int64) {
	if d.Work == noWork {
		return
	}
	if d.waiting != noWaiting {
		d.tendReview()
		d.ResumeLines()
		d.resumeDeadlines() // last, since a line that resumes may bring a timer
	}
	d.tendShelves(shelfSize, due)
	d.checkInTests()

	switch n := d.Len(); {
	case n == 0:
		d.Work = noWork
		d.pending.work = nil
	case n == len(d.timers.items)+d.timers.rowCount()+len(d.calls):
		d.waiting = noWaiting
	}
}

// own precedes the first change of a place, which the entity may still share with all that lack it.
func (d *Desk) own(p Place) {
	if d.Work == noWork {
		d.Work = &Work{waiting: noWaiting}
		d.pending.work = d.Work
	}
	d.Work.own(p)
}

func (w *Work) own(p Place) {
	if w.waiting == noWaiting && p != Timers && p != Calls {
		w.waiting = new(waiting)
	}
}

// firstOf and lastOf enclose all that is due at a time.
func firstOf(at int64) Due { return Due{at, math.MinInt64} }
func lastOf(at int64) Due  { return Due{at, math.MaxInt64} }

// behindAll takes some numbers, and returns the first. They come behind all that is due at a time.
func (w *Work) behindAll(at, numbers int64) Due {
	w.orders += numbers
	return Due{at, w.orders - numbers + 1}
}

// beforeAll is behindAll for numbers that come before it.
func (w *Work) beforeAll(at, numbers int64) Due {
	w.orders += numbers
	return Due{at, -w.orders}
}

// add puts an item into a place, behind all others of its time.
func (d *Desk) add(x Item, p Place, at int64) Ref {
	d.own(p)
	return d.put(x, p, d.behindAll(at, x.width()))
}

// addFirst puts an item into a place, before all others of its time.
func (d *Desk) addFirst(x Item, p Place, at int64) {
	d.own(p)
	d.put(x, p, d.beforeAll(at, x.width()))
}

func (d *Desk) put(x Item, p Place, due Due) Ref {
	d.own(p)
	d.touch(p)
	x.place = p
	x.due = due
	d.insert(x)
	if p == Holder || p == Queue || p == Woken {
		d.wasBusy = true
	}
	return x.Ref()
}

// insert stores an item as its place and its order say.
func (w *Work) insert(x Item) {
	w.own(x.place)
	if !x.IsInLine() && !x.IsSchedule() && !x.IsPresence() {
		x.line = ""
	}
	if x.IsQueued() {
		w.queued.add(&x, 1)
	}
	all := w.itemsOf(x.place)
	i, _ := search(*all, x.due)
	*all = slices.Insert(*all, i, x)
}

// Take removes an item from the state for another move, and leaves the others as they are. See [Desk.End]
// for one that does not come back.
func (d *Desk) Take(r Ref) Item {
	d.touch(r.Place)
	all := d.itemsOf(r.Place)
	i, found := search(*all, r.Due)
	if !found {
		panic("work: the item has been moved, or is a row")
	}
	x := (*all)[i]
	if x.IsQueued() {
		d.queued.add(&x, -1)
	}

	// The shorter side moves, so that a long place runs in linear time.
	if i >= len(*all)/2 {
		*all = slices.Delete(*all, i, i+1)
		return x
	}
	copy((*all)[1:], (*all)[:i])
	(*all)[0] = Item{}
	*all = (*all)[1:]
	return x
}

// takeAll removes the items of a place that match from the state, and returns them in their order.
func (d *Desk) takeAll(p Place, matches func(*Item) bool) (taken []Item) {
	all := d.In(p)
	if len(all) == 0 {
		return nil
	}
	d.touch(p)
	left := all[:0]
	for i := range all {
		x := &all[i]
		if !matches(x) {
			left = append(left, *x)
			continue
		}
		if x.IsQueued() {
			d.queued.add(x, -1)
		}
		taken = append(taken, *x)
	}
	clear(all[len(left):])
	*d.itemsOf(p) = left
	return taken
}

func always(*Item) bool { return true }

// Add stores a timer, a call, a schedule or a presence that a turn has made, behind all others of its time.
func (d *Desk) Add(x Item) { d.add(x, x.place, x.due.At) }

// End removes an item from the state for good. If others have waited behind it, the first of them is now due.
func (d *Desk) End(r Ref) {
	if x := d.Take(r); x.place == Ready {
		d.advance(x.line)
	}
}

// EndAll is [Desk.End] for copies of several items, which may be rows. It reorders them.
func (d *Desk) EndAll(all []Item) {
	if len(all) == 1 && d.At(all[0].Ref()) != nil {
		d.End(all[0].Ref())
		return
	}

	// Each next command of a line comes before all others, so the earliest line must be the last to move.
	slices.SortFunc(all, func(a, b Item) int { return b.due.compare(a.due) })
	var asRows []Item
	for _, x := range all {
		if d.At(x.Ref()) == nil {
			asRows = append(asRows, x)
		} else {
			d.Take(x.Ref())
		}
	}
	d.removeRows(asRows)
	for _, x := range all {
		if x.place == Ready {
			d.advance(x.line)
		}
	}
}

// Hasten makes an item due at once, behind the others that are. It is a timer or a schedule, or awaits a retry.
func (d *Desk) Hasten(r Ref) { d.add(d.Take(r), r.Place, AtOnce) }

// Fail puts an item before all others. Its head has the failure that an operator has ordered, so no command
// that it overtakes can tell.
func (d *Desk) Fail(r Ref) {
	x := d.Take(r)
	to := Ready

	// A call or a timer gets a line of its own, so it does not wait for an earlier one that is stuck.
	switch {
	case x.call != "":
		x.closeCall(d.key)
	case x.IsTimer() && x.to == d.key:
		x.line = "timer " + x.ID()
	case x.IsTimer(), x.IsQueued():
		to = x.place
	}
	d.addFirst(x, to, AtOnce)
}
