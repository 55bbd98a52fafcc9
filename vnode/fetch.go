package vnode

import (
	"cmp"
	"fmt"
	"math"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/partition/cold"
	"github.com/sheaf-go/sheaf/internal/partition/table"
)

// No turn reads a table. Before a batch is applied, and before wake-ups run, another goroutine fetches the keys that are not in memory. Meanwhile the vnode
// pauses as at the gate, so nothing is evicted and no table is replaced: a key that is not in memory afterwards does not exist (I21).

// fetch is a read for which a vnode pauses.
type fetch[K Key, E, S any] struct {
	read  *cold.Read
	found []fetched[K, S] // belongs to the read until that ends
	step  *pausedStep[E]  // nil if wake-ups wait
	sweep *table.Sweep    // nil if a step waits
}

// maxParked bounds the queries that wait for the events of a paused step (I8). Others are asked again.
const maxParked = 1024

// keep returns the function that decodes what a read finds.
func (f *fetch[K, E, S]) keep(app *App[K, E, S]) func(*table.Entry) error {
	return func(e *table.Entry) (err error) {
		if e.Deleted {
			return nil
		}
		f.found = append(f.found, fetched[K, S]{wake: Millis(e.Wake), size: len(e.Bytes)})
		x := &f.found[len(f.found)-1]
		if x.key, err = app.Keys.Decode(e.Key); err == nil {
			err = safely(func() error { return app.State.Decode(e.Value, &x.state) })
		}
		if err != nil {
			err = &cold.DecodeError{Err: fmt.Errorf("decode the state of key %v as %v: %w", x.key, reflect.TypeFor[S](), err)}
			f.found = f.found[:len(f.found)-1]
		}
		return err
	}
}

// fetchFor begins to read the keys of a batch that are not in memory, and reports whether there are any.
func (a *Actor[K, E, S]) fetchFor(s Step, b *Batch[E]) bool {
	shelf := a.slice.cold.shelf
	if len(b.Items) == 0 {
		return false
	}
	var misses [][]byte
	if len(shelf.Tables()) > 0 {
		misses = a.missesOf(b)
	}
	if len(misses) == 0 {
		shelf.Count(len(b.Items), 0)
		return false
	}
	if !shelf.Tables().Near() { // otherwise each small batch would wait for requests of its own, and the barrier behind them all
		for _, next := range a.queue {
			_ = safely(func() error { misses = a.appendMisses(misses, next, new(int), nil); return nil }) // it is asked again in its own time
		}
	}
	a.fetch = &fetch[K, E, S]{step: &pausedStep[E]{s, b}, found: make([]fetched[K, S], 0, len(misses))}
	a.fetch.read = shelf.Find(len(b.Items), misses, a.fetch.keep(a.app))
	return true
}

// missesOf returns the keys of a batch that are not in memory. If the app panics at an event, that counts as it would in the event's turn.
func (a *Actor[K, E, S]) missesOf(b *Batch[E]) [][]byte {
	i := 0
	defer func() {
		if i < len(b.Items) {
			a.applying, a.index, a.keyed.number, a.doing, a.turn.did = b.partWith(i), i, 0, "update", 0
		}
	}()
	if len(a.poison.panics) == 0 || a.hooks != nil { // an entity has a turn after a rejected event too
		return a.appendMisses(nil, b, &i, nil)
	}
	return a.appendMisses(nil, b, &i, func() bool { return a.poison.spent(a.poison.panics[eventOf(new(b.partWith(i)), i, 0)]) != nil })
}

// appendMisses counts through the events of a batch in i. It leaves out those for which a function, if there is one, says that they will be rejected.
func (a *Actor[K, E, S]) appendMisses(misses [][]byte, b *Batch[E], i *int, spent func() bool) [][]byte {
	var text []byte
	want := func(hash uint64, k K) {
		if !a.slice.knows(hash, k) {
			at := len(text)
			text = a.app.Keys.Append(text, k)
			misses = append(misses, text[at:])
		}
	}
	for letters := b.letters(); *i < len(b.Items); *i++ {
		switch item := &b.Items[*i]; {
		case len(letters) > 0 && letters[0] == *i:
			letters = letters[1:]
		case spent != nil && spent():
		case a.app.KeysOf == nil:
			want(item.Slot.Hash(), a.app.KeyOf(item.Event))
		default:
			for _, k := range a.keyed.list.Of(item.Event) {
				if hash := a.app.Keys.Hash(k); Of(hash, len(a.rules.view.Assignment.Owners)) == a.id {
					want(hash, k)
				}
			}
		}
	}
	return misses
}

// fetchDue begins to read the keys whose wake-ups are due after a seal, and reports whether the tables may have any. Unless all are wanted, it leaves those
// that do not fit in the memory for the next epochs.
func (a *Actor[K, E, S]) fetchDue(all bool) bool {
	shelf, v := a.slice.cold.shelf, a.rules.view
	w := &table.Sweep{Until: int64(Never - 1), Most: cmp.Or(shelf.Limits().Due, shelf.Limits().Share/a.slice.broughtBytes()/4, 1)}
	last := a.wakesLast(v) && a.soonestInTables() != Never
	switch {
	case last && (all || a.app.Sends != nil): // what the last wake-ups send must find that all have run
		w.Most = math.MaxInt
	case a.dueInTables(v.Clock):
		w.Until = int64(v.Clock)
	case !last:
		return false
	}
	a.fetch = &fetch[K, E, S]{sweep: w}
	a.fetch.read = shelf.Search(w, a.fetch.keep(a.app))
	return true
}

// leaveDue follows some wake-ups, if the tables have more. These are left for the next epoch, with two exceptions. An epoch must bring at least one, since a restart
// reads the same blocks again. And once a key has had all its last wake-ups and still has one, no epoch may come between: the store cannot tell it from the others.
func (a *Actor[K, E, S]) leaveDue(brought int, endless bool) {
	if endless {
		a.slice.spareWakeups()
	}
	if brought == 0 || endless {
		a.fetchDue(endless)
		return
	}
	a.behind = true
	a.inst.Hurry()
}

// dueInTables reports whether a key that is not in memory may have a wake-up that is due at a time.
func (a *Actor[K, E, S]) dueInTables(at Millis) bool { return at != 0 && a.soonestInTables() <= at }

func (a *Actor[K, E, S]) soonestInTables() Millis {
	if a.slice.cold == nil {
		return Never
	}
	return Millis(a.slice.cold.shelf.Soonest())
}

// fetched goes on with what has waited for a read, if its activation has not ended, and then with all that came meanwhile.
func (a *Actor[K, E, S]) fetched(r *cold.Read) {
	f := a.fetch
	if f == nil || f.read != r {
		return
	}
	if r.Gone {
		a.restart()
		return
	}
	soonest, brought := Never, 0
	for i := range f.found {
		if x := &f.found[i]; a.slice.admit(x) {
			soonest, brought = min(soonest, cmp.Or(x.wake, Never)), brought+1
		}
	}
	a.fetch = nil
	if f.step == nil {
		a.wakeAfterSeal(f.sweep, brought)
	} else {
		if w := a.woken; w != nil && w.Clock != 0 && soonest <= w.Clock { // it was left for a later epoch, but comes before the key's next event
			a.runWakeups(func() int { return a.wakeByClock(w) })
		}
		a.carryOut(f.step.Step, f.step.batch)
	}
	parked := a.parked
	a.parked = nil
	for _, x := range parked {
		a.query(x)
	}
	a.resume()
}

// dropFetch gives up the read of an activation that ends.
func (a *Actor[K, E, S]) dropFetch() {
	if a.fetch != nil {
		a.fetch.read.Cancel()
	}
	for _, x := range a.parked {
		x.Lost()
	}
	a.fetch, a.parked = nil, nil
}

// reportUse tells the instance what the slice has in memory. After a seal it is given the epoch.
func (a *Actor[K, E, S]) reportUse(sealed Epoch) {
	if c := a.slice.cold; c != nil && c.shelf.Report(a.slice.use(), uint64(sealed)) {
		a.inst.Hurry()
	}
}

// tendShelf follows a restore and each seal.
func (a *Actor[K, E, S]) tendShelf(sealed Epoch) {
	if a.reportUse(sealed); a.slice.cold != nil && a.slice.cold.shelf.OwesFlush() {
		a.note(true)
	}
}
