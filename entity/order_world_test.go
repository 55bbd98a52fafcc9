package entity

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/queues"
	"github.com/sheaf-go/sheaf/internal/entities/work"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/vnode"
)

type boxApp = sheaf.App[string, Event, State[boxes]]

// boxWorld stands in for a vnode and a coordinator, so that a seed alone decides the order of all turns.
type boxWorld struct {
	t    *testing.T
	app  *boxApp
	rand *rand.Rand
	host boxHost

	now    time.Time
	turns  uint64
	states map[string]*State[boxes]
	mail   []Event // in flight between entities
	staged []Event // by the present turn

	afterTurn func(key string, list []pending.Stored)
}

type boxHost struct {
	noVnode
	isSwamped bool
	takeBack  func()
}

func (h *boxHost) TakeBack() { h.takeBack() }

func (h *boxHost) Swamped() bool { return h.isSwamped }
func (h *boxHost) Follows() bool { return h.settings.Follows }

// Lead lets each command of such a seed come from a source.
func (h *boxHost) Lead() queues.Lead { return queues.Lead{At: 2, Came: 3} }

func newBoxWorld(t *testing.T, app *boxApp, seed uint64) *boxWorld {
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	settings := &extension.Settings{Started: start, Follows: seed%4 == 0, Errors: extensionOf(app).Errors}
	return &boxWorld{
		t: t, app: app, rand: rand.New(rand.NewPCG(seed, 0)), now: start,
		host:   boxHost{noVnode: noVnode{settings, rows.PageMap{}}},
		states: map[string]*State[boxes]{},
	}
}

func extensionOf(app *boxApp) *inside.Extension[*Instance[boxes], string, Event, State[boxes]] {
	return inside.ExtensionOf[*Instance[boxes], string, Event, State[boxes]](app)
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

func (w *boxWorld) deliver(most int) {
	for i := 0; i < most && len(w.mail) > 0; i++ {
		e := w.mail[0]
		w.mail = w.mail[1:]
		w.give(sheaf.SentSource, e)
	}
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

func (w *boxWorld) give(origin string, e Event) {
	w.turn(e.key, origin, &e, func(t *sheaf.Turn, s *State[boxes]) error { return w.app.Update(t, s, e) })
}

// wake may come too early, as the wake-up of a queue does. Its origin keeps chance out of the ids.
func (w *boxWorld) wake(key string) {
	w.fetchTimers(key)
	w.turn(key, "wake-up", nil, func(t *sheaf.Turn, s *State[boxes]) error { return w.app.Wake(t, key, s) })
}

// fetchTimers gives a held entity the wake-up in which it only fetches rows. That is none of the seed's turns.
func (w *boxWorld) fetchTimers(key string) {
	s := w.states[key]
	if s == nil {
		return
	}
	w.turns--
	t := w.newTurn(key, "wake-up", true)
	v := (&entities{list: extensionOf(w.app).Listing.(*listing)}).visit(t, key, erase(s))
	if v.work.IsHeld() && v.firstPunctualRow() <= v.due() {
		if err := w.app.Wake(t, key, s); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *boxWorld) turn(key, origin string, e *Event, run func(*sheaf.Turn, *State[boxes]) error) {
	s, existed := w.states[key]
	if !existed {
		s = new(State[boxes])
	}
	t := w.newTurn(key, origin, existed)
	w.host.takeBack = func() { *t = *w.newTurn(key, origin, existed) }
	if cause := run(t, s); cause != nil {
		t = w.newTurn(key, origin, existed)
		_, _ = extensionOf(w.app).Hooks.Rejected(t, key, s, e, cause) // nobody takes rejected events
	}
	for _, sent := range w.staged {
		w.steadyStep(s, sent)
	}
	w.mail = append(w.mail, w.staged...)
	w.states[key] = s
	if t.Deleted() {
		delete(w.states, key)
	}
	w.afterTurn(key, w.list(key))
}

// steadyStep draws the id of a new request again, from the seed. It decides who loses a cycle.
func (w *boxWorld) steadyStep(sender *State[boxes], sent Event) {
	const drawnBits = 1<<61 - 1 // the others have its rank
	c, _ := sent.payload.(*encoded)
	if !c.Form.IsCommand() || c.Step == 0 {
		return
	}
	id := c.Step&^drawnBits | w.rand.Uint64()&drawnBits | 1
	for p := range work.Of(sender.Pending).All() {
		if p.Head().Step == c.Step {
			p.EditHead(func(h *pending.Head) { h.Step = id })
		}
	}
	c.Step = id
}

func (w *boxWorld) newTurn(key, origin string, existed bool) *sheaf.Turn {
	w.turns++
	w.staged = nil
	t := vnode.NewTurn(0, origin, w.turns, existed)
	vnode.SetClock(t, w.now)
	vnode.SetKey(t, key)
	vnode.SetOutbox(t, new(vnode.Outbox), layout.Calls)
	vnode.SetSends[Event](t, boxPost{w.app.EventCodec, w}, nil)
	extension.SetTurn(t, &w.host)
	return t
}

// boxPost is a codec that also stages each event.
type boxPost struct {
	sheaf.Codec[Event]
	world *boxWorld
}

func (p boxPost) Append(dst []byte, e *Event) ([]byte, error) {
	var copied Event
	data, err := p.Codec.Append(nil, e)
	if err == nil {
		err = p.Decode(data, &copied)
	}
	p.world.staged = append(p.world.staged, copied)
	return append(dst, data...), err
}

// list returns the items of an entity, without what depends on the build or on chance.
func (w *boxWorld) list(key string) (list []pending.Stored) {
	s := w.states[key]
	if s == nil {
		return nil
	}
	for _, p := range w.wholeList(key, s) {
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

// wholeList also has the rows of the shelves. It comes from the stored form, and so tests that too.
func (w *boxWorld) wholeList(key string, s *State[boxes]) []pending.Stored {
	var copied work.Pending
	data, err := s.Pending.MarshalBinary()
	if err = cmp.Or(err, copied.UnmarshalBinary(data)); err != nil {
		w.t.Fatal(err)
	}
	head := s.Rows
	desk := work.Open(key, &copied, work.Storage{Head: &head, Pager: noVnode{pages: unwritten{w.host.pages}}})
	if desk.FetchAll(); desk.Damage() != nil {
		w.t.Fatal(desk.Damage())
	}
	return work.List(key, copied)
}

// unwritten are pages that stay as they are.
type unwritten struct{ rows.Pages }

func (unwritten) Write([]rows.Write, int) {}
