package bed_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
)

// entities adds an app of entities beside the others. Each fact of its log is an order, which asks its stock, sets and cancels timers, and calls a
// service that fails, hangs and loses responses. Every later version of the app has one more command, with a source of its own.
var entities = feature{"entities", func(r *pipeline) {
	r.shop = r.newStage(shopName, 1+r.plan.draw(3))
	r.payments = newPayments(r.world)
	for id := range uint64(6 + r.plan.draw(10)) {
		r.orders = append(r.orders, fact{ID: id + 1})
	}
	r.endings = append(r.endings, r.awaitShop)
}}

const (
	shopName = "shop"
	stocks   = 2
)

type shopKinds struct {
	Order *Order
	Stock *Stock
}

// Order is the state of an order. Each counter ends at 1.
type Order struct {
	Placed, Reserved, Done int
	Nudged                 int // by its timer, or by the turn that has cancelled it
	Nudge, Expiry          entity.Timer
	Try                    uint64 // drawn by the turn that has called
	Receipt                string // the id of the call
}

// Stock adds up the orders of each command.
type Stock struct{ Reserved, Reminded, Wrapped tally }

type (
	placeOrder struct{ N uint64 }
	reserve    struct{ N uint64 }
	reserved   struct{ N uint64 }
	remind     struct{ N uint64 }
	wrap       struct{ N uint64 } // comes with version 1
	nudge      struct{}
	expire     struct{}
	charge     struct{ N, Try uint64 }
)

func stockOf(order uint64) string { return fmt.Sprint(order % stocks) }

func (c placeOrder) Apply(t *entity.Turn, o *Order) error {
	o.Placed++
	entity.Send(t, stockOf(c.N), reserve(c))
	entity.SendAfter(t, time.Duration(c.N%5)*200*time.Millisecond, stockOf(c.N), remind(c))
	o.Nudge, o.Expiry = entity.SendAfter(t, time.Duration(c.N%4)*30*time.Millisecond, t.ID(), nudge{}), entity.SendAfter(t, time.Hour, t.ID(), expire{})
	return nil
}

func (c reserve) Apply(t *entity.Turn, s *Stock) error {
	s.Reserved.add(fact{ID: c.N})
	entity.Send(t, fmt.Sprint(c.N), reserved(c))
	return nil
}

func (c reserved) Apply(t *entity.Turn, o *Order) error {
	if o.Reserved++; t.Cancel(o.Nudge) {
		o.Nudged++
	}
	o.Try = rand.Uint64()
	entity.Call(t, charge{c.N, o.Try})
	return nil
}

func (c remind) Apply(_ *entity.Turn, s *Stock) error { s.Reminded.add(fact{ID: c.N}); return nil }
func (c wrap) Apply(_ *entity.Turn, s *Stock) error   { s.Wrapped.add(fact{ID: c.N}); return nil }
func (nudge) Apply(_ *entity.Turn, o *Order) error    { o.Nudged++; return nil }
func (expire) Apply(*entity.Turn, *Order) error       { return errRefused }

func (c charge) declined() bool { return c.N%5 == 0 }

func (c charge) row(declined bool) row {
	return row{Key: entity.Key[Order](fmt.Sprint(c.N)), What: fmt.Sprint("declined: ", declined)}
}

func (c charge) Done(t *entity.Turn, o *Order, receipt string, err error) {
	if o.Done, o.Receipt = o.Done+1, receipt; err != nil {
		o.Receipt = err.Error()
	}
	t.Cancel(o.Expiry)
	entity.Emit(t, rows, c.row(err != nil))
}

// payments is the service that orders call. Its receipts and refusals are the ids of the calls.
type payments struct {
	w     *world
	mu    sync.Mutex // guards the fields below
	calls map[string]charge
	tries map[string]int
}

func newPayments(w *world) *payments {
	return &payments{w: w, calls: map[string]charge{}, tries: map[string]int{}}
}

func (p *payments) charge(ctx context.Context, id string, c charge) (string, error) {
	const fails, hangs, loses, panics, outcomes = 0, 1, 2, 3, 10
	p.w.pause(ctx, 100*time.Millisecond)
	p.mu.Lock()
	outcome := p.w.draw(outcomes)
	if p.tries[id]++; p.tries[id] > 2 {
		outcome = outcomes
	}
	if first, known := p.calls[id]; known && first != c {
		p.w.trace.failf("the calls %+v and %+v have the id %s", first, c, id)
	}
	if outcome != fails {
		p.calls[id] = c
	}
	p.mu.Unlock()
	switch outcome {
	case hangs:
		<-ctx.Done()
		return "", ctx.Err()
	case fails, loses:
		return "", errSink
	case panics:
		panic("injected")
	}
	if c.declined() {
		return "", entity.Final(errors.New(id))
	}
	return id, nil
}

// check returns an error unless an order has the receipt of its own call. Only going back may have given it further calls.
func (p *payments) check(want charge, receipt string, returns int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := 0
	for id, c := range p.calls {
		if c == want && id != receipt {
			return fmt.Errorf("the call %+v has the ids %s and %s", c, id, receipt)
		}
		if c.N == want.N {
			ids++
		}
	}
	if p.calls[receipt] != want || ids > 1+returns {
		return fmt.Errorf("order %d has made %d calls, and has the receipt of %+v for %+v", want.N, ids, p.calls[receipt], want)
	}
	return nil
}

// clerk is the program of a process of the app of entities.
type clerk struct {
	*job
	shop *sheaf.Instance[string, entity.Event, entity.State[shopKinds]]
}

// open implements [program].
func (c *clerk) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	service, sink := c.r.payments, c.rows
	if c.trial || c.p.stray {
		service, sink = newPayments(c.world), &database[row]{w: c.world}
	}
	parts := []entity.Part{
		entity.Applies[placeOrder](), entity.Applies[reserve](), entity.Applies[reserved](), entity.Applies[remind](), entity.Applies[nudge](),
		entity.Answers[showStock](), entity.Answers[showOrder](),
		entity.Applies[expire](), entity.Calls(service.charge, entity.CallLimits{Timeout: time.Second, Parallel: 4}),
	}
	if c.settings.version > 0 {
		parts = append(parts, entity.Applies[wrap]())
	}
	app := entity.App[shopKinds](shopName, parts...)
	app.Version, app.Outputs = c.settings.version, []sheaf.Outlet{rows.To(sink)}
	app.DeadLetter = func(x sheaf.Rejected[entity.Event]) { c.trace.failf("%s has rejected %+v", c.p.name, x) }
	if c.seed%2 == 0 && app.Version > 0 {
		app.Migrate = entity.Migrate(func(old shopKinds) shopKinds { return old })
	}
	c.shop, err = sheaf.Open(ctx, cfg, app)
	return c.shop, err
}

// begin implements [program].
func (c *clerk) begin() {
	if peek(c.job, c.shop, c.askEntity); !c.elastic && c.p.id != c.members[0] {
		return
	}
	attach := func(name string, command func(fact) entity.Event) {
		c.keepTrying("attach "+name, func() error {
			_, err := c.shop.Attach(c.p.ctx, name, sheaf.MapSource(logSource{factLog: &factLog{name: name, facts: c.r.orders}, r: c.r}, command))
			return err
		})
	}
	attach("orders", func(f fact) entity.Event { return entity.Telling[Order](fmt.Sprint(f.ID), placeOrder{f.ID}) })
	if c.settings.version > 0 {
		attach("gifts", func(f fact) entity.Event { return entity.Telling[Stock](stockOf(f.ID), wrap{f.ID}) })
	}
}

// probe implements [staff].
func (c *clerk) probe(ctx context.Context) error { return probe(ctx, c.shop, c.p.id) }

// shopOutcome returns the rows of a plain program.
func (r *pipeline) shopOutcome() (o outcome) {
	for _, f := range r.orders {
		c := charge{N: f.ID}
		o.rows = append(o.rows, c.row(c.declined()))
	}
	return o
}

// awaitShop waits until a view of the entities has the states of a plain program.
func (r *pipeline) awaitShop() {
	v, err := openView(r.over, r.shop, r.shop.place, view.Config[string, entity.State[shopKinds]]{})
	if err != nil {
		r.failf("%v", err)
		return
	}
	r.awaitNoError("the entities have their last states", func() error { return r.compareShop(v.Snapshot()) })
	_ = v.Close()
}

func (r *pipeline) compareShop(all *view.Snapshot[string, entity.State[shopKinds]]) error {
	want := map[string]Stock{}
	for _, f := range r.orders {
		s, _ := all.Get(entity.Key[Order](fmt.Sprint(f.ID)))
		o := s.Of.Order
		if o == nil || len(s.Pending) > 0 || [...]int{o.Placed, o.Reserved, o.Done, o.Nudged} != [...]int{1, 1, 1, 1} {
			return fmt.Errorf("order %d is %+v, with %+v", f.ID, o, s.Pending)
		}
		if err := r.payments.check(charge{f.ID, o.Try}, o.Receipt, int(r.shop.returns.Load())); err != nil {
			return err
		}
		stock := want[stockOf(f.ID)]
		stock.Reserved.add(f)
		if stock.Reminded.add(f); r.shop.settings[r.shop.members[0]].version > 0 { // only the operator writes the settings
			stock.Wrapped.add(f)
		}
		want[stockOf(f.ID)] = stock
	}
	for id, stock := range want {
		if s, _ := all.Get(entity.Key[Stock](id)); s.Of.Stock == nil || *s.Of.Stock != stock || len(s.Pending) > 0 {
			return fmt.Errorf("stock %s is %+v, with %+v, want %+v", id, s.Of.Stock, s.Pending, stock)
		}
	}
	return nil
}
