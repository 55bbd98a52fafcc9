//go:build slow

package entity

import (
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/work"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// boxWorld lets a seed alone decide what happens, and the order of all turns.
type boxWorld struct{ *world[boxes] }

func newBoxWorld(t *testing.T, app *appOf[boxes], seed uint64) *boxWorld {
	w := newWorld(t, app, seed)
	w.host.settings.Follows = seed%4 == 0
	return &boxWorld{w}
}

func pick[T any](w *boxWorld, among ...T) T { return among[w.rand.IntN(len(among))] }

func (w *boxWorld) anyID() string { return pick(w, "a", "a", "b", "c") }

// move lets one thing happen.
func (w *boxWorld) move() {
	w.host.isSwamped = w.rand.IntN(10) == 0
	key := Key[Box](w.anyID())
	switch n := w.rand.IntN(100); {
	case n < 2:
		w.give("p", Telling[Box]("a", do{Acts: []act{toAsk, toCount}, To: "b"}))
		w.give("p", Telling[Box]("b", do{Acts: []act{toAsk, toCount}, To: "a"}))
	case n < 20:
		w.give(pick(w, "p", "q"), Telling[Box](ID(key), w.anyCommand()))
	case n < 23:
		w.give("p", Telling[Box](ID(key), pick(w, peek{}, peek{Aborts: true}, peek{Panics: true})))
	case n < 50:
		w.deliver(1 + w.rand.IntN(6))
	case n < 82:
		w.wake(key)
	case n < 88:
		w.endCall(key)
	case n < 91:
		w.order(key)
	default:
		w.now = w.now.Add(pick(w, time.Second, time.Second, 5*time.Second, 70*time.Second))
	}
}

// anyCommand has few different delays, so that many items are due at the same time.
func (w *boxWorld) anyCommand() do {
	c := do{To: w.anyID(), Delay: pick(w, 0, time.Second, 2*time.Second, time.Minute)}
	c.Fixed = w.now.Add(pick(w, 0, 3*time.Second, time.Minute)).UnixMilli()
	for range 3 {
		drawn := act(w.rand.IntN(int(mostActs)))
		c.Acts = append(c.Acts, pick(w, drawn, drawn, drawn, drawn, toAsk, toPanic))
	}
	return c
}

func (w *boxWorld) endCall(key string) {
	list := w.list(key)
	i := slices.IndexFunc(list, func(x pending.Stored) bool { return x.Call != "" && x.To == "" })
	if i < 0 {
		return
	}
	failure := pending.Head{Form: pending.Failure, Failure: &errkind.Error{Text: "declined"}}
	head := pick(w, failure, pending.Head{Form: pending.Result})
	w.give("coordinator", Event{key, &encoded{Head: head, name: list[i].Call, body: []byte{1}}})
}

// order is that of an operator.
func (w *boxWorld) order(key string) {
	list := w.list(key)
	if len(list) == 0 {
		return
	}
	x := pick(w, list...)
	head, _ := pending.ParseHead(x.Head)
	order := pending.Head{Form: pick(w, pending.Fail, pending.Drop, pending.Retry, pending.Abort)}
	order.Failure = &errkind.Error{Text: "by hand"}
	id := pending.IDOf(x.Call, x.Timer, &head)
	if x.IsStretch() {
		id = pending.IDOf("", uint64(w.states[key].LastTimer), &head) // as a rule, that is one of its rows
	}
	w.give("coordinator", Event{key, &encoded{Head: order, name: id}})
}

// wake may come too early, as the wake-up of a queue does.
func (w *boxWorld) wake(key string) {
	w.fetchTimers(key)
	w.giveWakeup(key)
}

// fetchTimers gives a held entity the wake-up in which it only fetches rows. That is none of the seed's turns.
func (w *boxWorld) fetchTimers(key string) {
	s := w.states[key]
	if s == nil {
		return
	}
	w.turns--
	t := w.newTurn(key, wakeupOrigin, true)
	v := (&entities{list: extensionOf(w.app).Listing.(*listing)}).visit(t, key, erase(s))
	if v.work.IsHeld() && v.fetchPunctual() {
		v.conclude()
	}
}

// list returns the items of an entity, without what depends on the build or on chance.
func (w *boxWorld) list(key string) (list []pending.Stored) {
	for _, p := range work.List(key, w.unfolded(key)) {
		x := p
		if p.Fault != "" {
			x.Fault = "a fault"
		}
		if p.From == pending.Review {
			r := waiters.ParseReview(p.Body)
			r.Release = 0
			x.Body = r.Encode()
		}
		x.Head = w.steadyHead(p.Head)
		list = append(list, x)
	}
	return list
}

func (w *boxWorld) steadyHead(data []byte) []byte {
	h, ok := pending.ParseHead(data)
	if !ok {
		w.t.Fatalf("%x is no head", data)
	}
	wait := pending.ParseWait(h.Wait)
	for _, failure := range []*errkind.Error{h.Failure, wait.Interruption, wait.Course.Err, wait.Course.Missed} {
		if failure != nil {
			*failure = errkind.Error{Text: "a failure"}
		}
	}
	if h.Wait != "" {
		wait.Release, wait.Probes, wait.Course.Line = 0, "", ""
		h.Wait = wait.Encode()
	}
	return h.Append(nil)
}
