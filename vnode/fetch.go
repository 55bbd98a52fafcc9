package vnode

import (
	"cmp"
	"fmt"
	"math"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/internal/tables/table"
)

// No turn reads a table. Before a batch is applied, and before wake-ups run, another goroutine fetches the keys that are not in memory. Meanwhile the vnode
// pauses as at the gate, so nothing is evicted and no table is replaced: a key that is not in memory afterwards does not exist (I21).

// fetch is a read for which a vnode pauses.
type fetch struct {
	read  *cold.Read
	found finds // belong to the read until that ends

	// One of these waits.
	step     *pausedStep
	sweep    *table.Sweep // for wake-ups
	retries  int          // keys whose work is to be tried again
	isSearch bool         // for the entities that may hold the time
}

// finds are the keys that a read has found, with their states.
type finds interface {
	// keep decodes an entry, in the goroutine of the read.
	keep(e *table.Entry) error
	// admit enters the keys that the slice lacks, and returns their earliest wake-up and their number.
	admit() (soonest Millis, brought int)
	// onlyBusy makes keep pass over all but the entities in which commands wait.
	onlyBusy()
}

// maxParked bounds the queries that wait for the events of a paused step (I8). Others are asked again.
const maxParked = 1024

// typedFinds implements [finds].
type typedFinds[K Key, S any] struct {
	keys  KeyOps[K]
	codec Codec[S]
	into  *Slice[K, S]
	all   []fetched[K, S]

	isBusy func(*S) bool // nil without entities
	wanted func(*S) bool // nil for all
}

func (a *Actor[K, E, S]) newFinds(expected int) finds {
	f := &typedFinds[K, S]{keys: a.app.Keys, codec: a.app.State, into: a.slice, all: make([]fetched[K, S], 0, expected)}
	if a.hooks != nil {
		f.isBusy = a.hooks.IsBusy
	}
	return f
}

func (f *typedFinds[K, S]) onlyBusy() { f.wanted = f.isBusy }

func (f *typedFinds[K, S]) keep(e *table.Entry) (err error) {
	if e.Deleted {
		return nil
	}
	f.all = append(f.all, fetched[K, S]{wake: Millis(e.Wake), size: len(e.Bytes)})
	x := &f.all[len(f.all)-1]
	if x.key, err = f.keys.Decode(e.Key); err == nil {
		err = safely(func() error { return f.codec.Decode(e.Value, &x.state) })
	}
	if err == nil && (f.wanted == nil || f.wanted(&x.state)) {
		return nil
	}
	f.all = f.all[:len(f.all)-1]
	if err == nil {
		return nil
	}
	return &cold.DecodeError{Err: fmt.Errorf("decode the state of key %v as %v: %w", x.key, reflect.TypeFor[S](), err)}
}

func (f *typedFinds[K, S]) admit() (soonest Millis, brought int) {
	soonest = Never
	for i := range f.all {
		if x := &f.all[i]; f.into.admit(x) {
			soonest = min(soonest, cmp.Or(x.wake, Never))
			brought++
		}
	}
	return soonest, brought
}

// fetchFor begins to read the keys of a batch that are not in memory, and reports whether there are any.
func (a *actorCore) fetchFor(s Step, b anyBatch) bool {
	tableSet := a.facts.cold.tableSet
	if b.len() == 0 {
		return false
	}
	var misses [][]byte
	if len(tableSet.Tables()) > 0 {
		misses = a.turns.missesOf(b)
	}
	if len(misses) == 0 {
		tableSet.Count(b.len(), 0)
		return false
	}
	if !tableSet.Tables().Near() {
		// Otherwise each small batch would wait for requests of its own, and the barrier behind them all.
		for _, next := range a.queue {
			_ = safely(func() error { // it is asked again in its own time
				misses = a.turns.appendMisses(misses, next, new(int), nil)
				return nil
			})
		}
	}
	a.fetch = &fetch{step: &pausedStep{s, b}, found: a.turns.newFinds(len(misses))}
	a.fetch.read = tableSet.Find(b.len(), misses, a.fetch.found.keep)
	return true
}

// missesOf returns the keys of a batch that are not in memory. If the app panics at an event, that counts as it would in the event's turn.
func (a *Actor[K, E, S]) missesOf(batch anyBatch) [][]byte {
	c := &a.core
	b, i := batch.(*Batch[E]), 0
	defer func() {
		if i < len(b.Items) {
			a.applying, c.index, c.keyNumber, c.doing, c.turn.did = b.partWith(i), i, 0, "update", 0
		}
	}()
	if len(c.poison.panics) == 0 || a.hooks != nil { // an entity has a turn after a rejected event too
		return a.appendMisses(nil, b, &i, nil)
	}
	return a.appendMisses(nil, b, &i, func() bool {
		return c.poison.spent(c.poison.panics[new(b.partWith(i)).event(i, 0)]) != nil
	})
}

// appendMisses counts through the events of a batch in i. It leaves out those for which a function, if there is one, says that they will be rejected.
func (a *Actor[K, E, S]) appendMisses(misses [][]byte, batch anyBatch, i *int, spent func() bool) [][]byte {
	b := batch.(*Batch[E])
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
				if hash := a.app.Keys.Hash(k); Of(hash, len(a.core.rules.view.Assignment.Owners)) == a.core.id {
					want(hash, k)
				}
			}
		}
	}
	return misses
}

// fetchDue begins to read the keys whose wake-ups are due after a seal, and reports whether the tables may have any. Unless all are wanted, it leaves those
// that do not fit in the memory for the next epochs.
func (a *actorCore) fetchDue(all bool) bool {
	tableSet, v := a.facts.cold.tableSet, a.rules.view
	w := &table.Sweep{Until: int64(Never - 1), Most: a.mostFetched()}
	last := a.wakesLast(v) && a.soonestInTables() != Never
	switch {
	case last && (all || a.app.sends): // what the last wake-ups send must find that all have run
		w.Most = math.MaxInt
	case a.dueInTables(v.Clock):
		w.Until = int64(v.Clock)
	case !last:
		return false
	}
	a.fetch = &fetch{sweep: w, found: a.turns.newFinds(0)}
	a.fetch.read = tableSet.Search(w, a.fetch.found.keep)
	return true
}

// mostFetched is the number of keys that wake-ups or retries may bring into memory in one epoch.
func (a *actorCore) mostFetched() int {
	limits := a.facts.cold.tableSet.Limits()
	return cmp.Or(limits.Due, limits.Share/a.slice.broughtBytes()/4, 1)
}

// fetchWaiting begins to read those of some encoded keys that are not in memory, and reports whether there are any.
func (a *actorCore) fetchWaiting(keys []string) bool {
	tableSet := a.facts.cold.tableSet
	if len(tableSet.Tables()) == 0 {
		return false
	}
	var misses [][]byte
	for _, key := range keys {
		if !a.slice.untyped().Knows([]byte(key)) {
			misses = append(misses, []byte(key))
		}
	}
	if len(misses) == 0 {
		return false
	}
	a.fetch = &fetch{retries: len(keys), found: a.turns.newFinds(len(misses))}
	a.fetch.read = tableSet.Find(len(keys), misses, a.fetch.found.keep)
	return true
}

// leaveDue follows some wake-ups, if the tables have more. These are left for the next epoch, with two exceptions. An epoch must bring at least one, since a restart
// reads the same blocks again. And once a key has had all its last wake-ups and still has one, no epoch may come between: the store cannot tell it from the others.
func (a *actorCore) leaveDue(brought int, endless bool) {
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
func (a *actorCore) dueInTables(at Millis) bool { return at != 0 && a.soonestInTables() <= at }

func (a *actorCore) soonestInTables() Millis {
	if a.facts.cold == nil {
		return Never
	}
	return Millis(a.facts.cold.tableSet.Soonest())
}

// fetched goes on with what has waited for a read, if its activation has not ended, and then with all that came meanwhile.
func (a *actorCore) fetched(r *cold.Read) {
	f := a.fetch
	if f == nil || f.read != r {
		return
	}
	if r.Gone {
		a.restart()
		return
	}
	soonest, brought := f.found.admit()
	a.fetch = nil
	switch {
	case f.isSearch:
		a.wake()
		a.retry()
	case f.sweep != nil:
		a.wakeAfterSeal(f.sweep, brought)
		a.searchQueues()
		a.retry() // before a capture or a read could miss it
	case f.step != nil:
		a.wakeOverdue(soonest)
		a.carryOut(f.step.Step, f.step.batch)
	default:
		a.wakeOverdue(soonest)
		a.retryKeys(f.retries)
	}
	parked := a.parked
	a.parked = nil
	for _, x := range parked {
		a.Query(x)
	}
	a.resume()
}

// wakeOverdue follows a read of keys whose earliest wake-up has a time. That may have been left for a later
// epoch, but comes before the key's next event.
func (a *actorCore) wakeOverdue(soonest Millis) {
	if w := a.woken; w != nil && w.Clock != 0 && soonest <= w.Clock {
		a.runWakeups(func() int { return a.wakeByClock(w) })
	}
}

// dropFetch gives up the read of an activation that ends.
func (a *actorCore) dropFetch() {
	if a.fetch != nil {
		a.fetch.read.Cancel()
	}
	for _, x := range a.parked {
		x.Refuse()
	}
	a.fetch, a.parked = nil, nil
}

// reportUse tells the instance what the slice has in memory. After a seal it is given the epoch.
func (a *actorCore) reportUse(sealed Epoch) {
	if c := a.facts.cold; c != nil && c.tableSet.Report(a.slice.use(), uint64(sealed)) {
		a.inst.Hurry()
	}
}

// tendTables follows a restore and each seal.
func (a *actorCore) tendTables(sealed Epoch) {
	if a.reportUse(sealed); a.facts.cold != nil && a.facts.cold.tableSet.OwesFlush() {
		a.setChanged(true)
	}
}
