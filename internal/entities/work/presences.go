package work

import (
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// A presence is a timer that has no time yet. It holds the visit that has joined, and becomes the timer of that
// visit's method Leave when its connection is gone for good (I36).

// MaxPresences bounds those of one entity, which are all in its state (I8).
const MaxPresences = 1000

// NewPresence returns a presence of the entity with a key. Its number is also that of its timer.
func NewPresence(number uint64, key, name string, body []byte, link pending.Link, now int64) Item {
	return Item{
		place: Presences, name: name, body: body, to: key, timer: number, since: now,
		line: pending.PresencePrefix + string(link),
	}
}

// IsPresence reports whether its place is [Presences].
func (x *Item) IsPresence() bool { return x.place == Presences }

// Link returns the present connection of a presence.
func (x *Item) Link() pending.Link { return pending.LinkIn(x.line) }

// Guest returns the id and the key of a presence.
func (x *Item) Guest() pending.Guest { return pending.ParseGuest(x.Head().Guest) }

// AsLeave returns the timer that a presence becomes at some time.
func (x *Item) AsLeave(at int64) Item {
	timer := NewTimer(x.timer, at, x.to, x.name, x.body)
	timer.head = x.head
	timer.EditHead(func(h *pending.Head) {
		h.Guest = pending.Guest{ID: pending.ParseGuest(h.Guest).ID}.Encode()
	})
	return timer
}

// PresenceByID returns nil if no presence has the id.
func (w *Work) PresenceByID(id string) *Item {
	mark := []byte(id)
	return w.Find(func(x *Item) bool { return x.headContains(mark) && x.Guest().ID == id }, Presences)
}

// PresenceByKey returns the presence that a join with a key resumes, or nil. It must have the visit of that join,
// since any other must pass its method Join. The key does not cover the visit, which a migration rewrites.
func (w *Work) PresenceByKey(key string, isVisit func(stored []byte) bool) *Item {
	mark := []byte(key)
	return w.Find(func(x *Item) bool {
		return x.headContains(mark) && x.Guest().Key == key && isVisit(x.body)
	}, Presences)
}

// Guests returns copies of the presences, and of the timers of those that have ended. If one could be a row, it asks
// for an edit, which panics if it cannot read one.
func (w *Work) Guests(edit func() *rows.Edit) (all []Item) {
	add := func(x Item) {
		if x.timer != 0 && x.Head().Guest != "" {
			all = append(all, x)
		}
	}
	for _, p := range [...]Place{Ready, Behind, Timers, Presences} {
		for _, x := range w.In(p) {
			add(x)
		}
		if !p.isShelf() || w.Rows(p) == 0 {
			continue
		}
		c := treeIn(edit()).cursor(spanOf(p))
		for range w.Rows(p) {
			add(c.mustNext())
		}
	}
	return all
}

// QueuedJoin returns a queued join whose link matches, or nil.
func (w *Work) QueuedJoin(matches func(pending.Link) bool) *Item {
	return w.Find(func(x *Item) bool {
		h := x.Head()
		return h.Joins() && matches(pending.ParseGuest(h.Guest).Link)
	}, Queue)
}

// Relink gives a presence another connection.
func (d *Desk) Relink(presence *Item, link pending.Link) {
	d.touch(Presences)
	presence.line = pending.PresencePrefix + string(link)
}

// Disconnect makes timers of the presences that match, and reports whether there were any. The timers come behind
// all that has arrived before, so a command that was given under a lock still finds that lock.
func (d *Desk) Disconnect(matches func(*Item) bool, m Moment) bool {
	ended := d.takeAll(Presences, matches)
	for i := range ended {
		d.Add(ended[i].AsLeave(d.endOfQueue(m)))
	}
	return len(ended) > 0
}

// hosts returns those of all presences, sorted.
func (w *Work) hosts() []pending.Host {
	all := []pending.Host{}
	for i := range w.presences {
		if host := w.presences[i].Link().Host(); !slices.Contains(all, host) {
			all = append(all, host)
		}
	}
	slices.Sort(all)
	return all
}

// touch precedes each change of a place.
func (d *Desk) touch(p Place) {
	if p == Presences && d.hostsBefore == nil {
		d.hostsBefore = new(d.hosts())
	}
}

// NewHosts returns the hosts of all presences, if the turn has changed that set.
func (d *Desk) NewHosts() (hosts []pending.Host, hasChanged bool) {
	if d.hostsBefore == nil {
		return nil, false
	}
	hosts = d.hosts()
	return hosts, !slices.Equal(hosts, *d.hostsBefore)
}
