package entity

import (
	"cmp"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/queues"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/vnode"
)

type appOf[U any] = sheaf.App[string, Event, State[U]]

func extensionOf[U any](app *appOf[U]) *inside.Extension[*Instance[U], string, Event, State[U]] {
	return inside.ExtensionOf[*Instance[U], string, Event, State[U]](app)
}

// world stands in for a vnode and a coordinator, so that a test decides the order of all turns.
type world[U any] struct {
	t    *testing.T
	app  *appOf[U]
	rand *rand.Rand
	host worldHost

	now    time.Time
	turns  uint64
	states map[string]*State[U]
	mail   []Event // in flight between entities
	staged []Event // by the present turn

	afterTurn func(turnEnd)
}

// turnEnd describes a turn that has ended.
type turnEnd struct {
	key      string
	turn     *sheaf.Turn
	event    *Event // nil in a wake-up
	rejected error  // why the vnode has rejected its first try, or nil
}

type worldHost struct {
	noVnode
	isSwamped bool
	takeBack  func()
}

func (h *worldHost) TakeBack()     { h.takeBack() }
func (h *worldHost) Swamped() bool { return h.isSwamped }
func (h *worldHost) Follows() bool { return h.settings.Follows }

// Lead lets each command come from a source, if the app follows these.
func (h *worldHost) Lead() queues.Lead { return queues.Lead{At: 2, Came: 3} }

func worldStart() time.Time { return time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC) }

func newWorld[U any](t *testing.T, app *appOf[U], seed uint64) *world[U] {
	settings := &extension.Settings{Started: worldStart(), Errors: extensionOf(app).Errors}
	return &world[U]{
		t: t, app: app, rand: rand.New(rand.NewPCG(seed, 0)), now: worldStart(),
		host:   worldHost{noVnode: noVnode{settings, rows.PageMap{}}},
		states: map[string]*State[U]{},
	}
}

func (w *world[U]) deliver(most int) {
	for i := 0; i < most && len(w.mail) > 0; i++ {
		e := w.mail[0]
		w.mail = w.mail[1:]
		w.give(sheaf.SentSource, e)
	}
}

func (w *world[U]) give(origin string, e Event) {
	w.turn(e.key, origin, &e, func(t *sheaf.Turn, s *State[U]) error { return w.app.Update(t, s, e) })
}

// wakeupOrigin keeps chance out of the ids.
const wakeupOrigin = "wake-up"

func (w *world[U]) giveWakeup(key string) {
	w.turn(key, wakeupOrigin, nil, func(t *sheaf.Turn, s *State[U]) error { return w.app.Wake(t, key, s) })
}

func (w *world[U]) turn(key, origin string, e *Event, run func(*sheaf.Turn, *State[U]) error) {
	s, existed := w.states[key]
	if !existed {
		s = new(State[U])
	}
	t := w.newTurn(key, origin, existed)
	w.host.takeBack = func() { *t = *w.newTurn(key, origin, existed) }
	cause := run(t, s)
	if cause != nil {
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
	w.afterTurn(turnEnd{key: key, turn: t, event: e, rejected: cause})
}

// steadyStep draws the id of a new request again, from the seed. It decides who loses a cycle.
func (w *world[U]) steadyStep(sender *State[U], sent Event) {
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

func (w *world[U]) newTurn(key, origin string, existed bool) *sheaf.Turn {
	w.turns++
	w.staged = nil
	t := vnode.NewTurn(0, origin, w.turns, existed)
	vnode.SetClock(t, w.now)
	vnode.SetKey(t, key)
	vnode.SetOutbox(t, new(vnode.Outbox), layout.Calls)
	vnode.SetSends[Event](t, stagingCodec{w.app.EventCodec, &w.staged}, nil)
	extension.SetTurn(t, &w.host)
	return t
}

// stagingCodec also keeps a copy of each event.
type stagingCodec struct {
	sheaf.Codec[Event]
	staged *[]Event
}

func (c stagingCodec) Append(dst []byte, e *Event) ([]byte, error) {
	var copied Event
	data, err := c.Codec.Append(nil, e)
	if err == nil {
		err = c.Decode(data, &copied)
	}
	*c.staged = append(*c.staged, copied)
	return append(dst, data...), err
}

// unfolded returns a copy of an entity's work that also has the rows of its shelves. It comes from the stored
// form, and so tests that too.
func (w *world[U]) unfolded(key string) (copied work.Pending) {
	s := w.states[key]
	if s == nil {
		return copied
	}
	data, err := s.Pending.MarshalBinary()
	if err = cmp.Or(err, copied.UnmarshalBinary(data)); err != nil {
		w.t.Fatal(err)
	}
	head := s.Rows
	desk := work.Open(key, &copied, work.Storage{Head: &head, Pager: noVnode{pages: unwritten{w.host.pages}}})
	if desk.FetchAll(); desk.Damage() != nil {
		w.t.Fatal(desk.Damage())
	}
	return copied
}

// unwritten are pages that stay as they are.
type unwritten struct{ rows.Pages }

func (unwritten) Write([]rows.Write, int) {}
