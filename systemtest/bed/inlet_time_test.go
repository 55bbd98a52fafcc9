//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/entity"
)

// TestInletsKeepTime runs an app of entities whose time follows an inlet. A sale is cancelled by a timer
// unless it is paid, and its payment is in the log from the start. So no paid sale may be cancelled,
// however long parsers stall or members are away. But under steady traffic the unpaid ones must be
// cancelled, and a schedule must run. Deliveries are messages that take several epochs to apply, and whose
// parser makes the events in another order each time. Each of their crates must count once.
//
// The apps of [TestFeaturesAreRightTogether] have an inlet too, but their time is that of their events.
func TestInletsKeepTime(t *testing.T) { campaign(t, runKiosk) }

const (
	payWithin  = 2 * time.Second
	visitEvery = 300 * time.Millisecond
	leastRuns  = 3

	shelves        = 6
	cratesPerShelf = 20 // of one delivery
)

type (
	kioskKinds struct{ Sale *Sale }

	// Sale is one with a number, or else the counter of the kiosk, or a shelf.
	Sale struct {
		Status               string
		Visits, Runs, Crates int
	}

	openSale   struct{}
	paySale    struct{}
	cancelSale struct{}
	visitKiosk struct{}
	sweepKiosk struct{}
	stackCrate struct{ Goods []byte }
)

const counterID = "counter"

func (openSale) Apply(t *entity.Turn, s *Sale) error {
	s.Status = "open"
	entity.SendAfter(t, payWithin, t.ID(), cancelSale{})
	return nil
}

func (paySale) Apply(_ *entity.Turn, s *Sale) error    { return s.end("paid") }
func (cancelSale) Apply(_ *entity.Turn, s *Sale) error { return s.end("cancelled") }
func (sweepKiosk) Apply(_ *entity.Turn, s *Sale) error { s.Runs++; return nil }

func (stackCrate) Apply(_ *entity.Turn, s *Sale) error {
	<-time.After(30 * time.Millisecond) // so the dealer waits for room in the middle of a message
	s.Crates++
	return nil
}

func shelfID(i int) string { return fmt.Sprint("shelf ", i) }

func (s *Sale) end(status string) error {
	if s.Status == "open" {
		s.Status = status
	}
	return nil
}

func (visitKiosk) Apply(t *entity.Turn, s *Sale) error {
	if s.Visits++; s.Visits > 1 {
		return nil
	}
	return entity.Repeat(t, "sweep", entity.Schedule{Every: time.Second}, sweepKiosk{})
}

// kiosk is a schedule of that app.
type kiosk struct {
	*stage
	calm bool     // only the actors fail, and the app sets IdleAfter
	want []string // the last status of each sale

	mu         sync.Mutex // guards the fields below
	log        []kioskLine
	visits     int
	deliveries int
	closed     bool // the log has ended
}

// kioskLine is a message.
type kioskLine struct {
	events []entity.Event
	stall  time.Duration // for which no parser can finish it
	free   time.Time     // when that is over; zero before a parser has begun
}

func runKiosk(w *world) {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("kiosk", 1+w.plan.draw(3))
	k := &kiosk{stage: r.first, calm: w.plan.draw(2) == 0}
	if k.calm {
		k.loss = 0
	}
	k.vnodes = 3
	k.program = func(p *process) program { return &cashier{job: &job{stage: k.stage, p: p}, k: k} }
	k.tracef("calm: %v", k.calm)
	k.startMembers()
	k.visitors.Go(k.bringVisitors)

	for range 2 + k.plan.draw(3) {
		k.addDelivery()
		k.addSale(true)
		k.addSale(false)
		k.plan.pause(k.over, time.Second)
		if !k.calm {
			k.fault()
		}
		k.plan.pause(k.over, 2*time.Second)
	}
	k.heal()
	r.awaitNoError("timers and schedules run under traffic", func() error { return k.compare(false) })

	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	r.await("the log has ended", k.ended)
	r.awaitNoError("each visit counts", func() error { return k.compare(true) })

	k.end()
	k.stopAll((*process).crash)
	k.running.Wait()
	k.visitors.Wait()
}

func (k *kiosk) addSale(paid bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	id, status := fmt.Sprint(len(k.want)), "cancelled"
	k.log = append(k.log, kioskLine{events: eventsOf(entity.Telling(id, openSale{}))})
	if paid {
		status = "paid"
		payment := eventsOf(entity.Telling(id, paySale{}))
		k.log = append(k.log, kioskLine{events: payment, stall: oneOf(k.plan, 0, 4*payWithin)})
	}
	k.want = append(k.want, status)
}

func (k *kiosk) addDelivery() {
	var crates []entity.Event
	for i := range shelves * cratesPerShelf {
		crates = append(crates, entity.Telling(shelfID(i%shelves), stackCrate{make([]byte, 4<<10)}))
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.log = append(k.log, kioskLine{events: crates})
	k.deliveries++
}

func eventsOf(all ...entity.Event) []entity.Event { return all }

// bringVisitors keeps the inlet from ever being idle.
func (k *kiosk) bringVisitors() {
	for {
		k.mu.Lock()
		if !k.closed {
			k.visits++
			k.log = append(k.log, kioskLine{events: eventsOf(entity.Telling(counterID, visitKiosk{}))})
		}
		k.mu.Unlock()
		select {
		case <-k.over.Done():
			return
		case <-time.After(visitEvery):
		}
	}
}

// compare returns what the entities still lack. It fails the schedule if a paid sale is cancelled.
func (k *kiosk) compare(visits bool) error {
	open := k.opened()
	if len(open) == 0 {
		return errors.New("no member is open")
	}
	in := open[0].program.(*cashier).in
	ctx, cancel := context.WithTimeout(k.over, 5*time.Second)
	defer cancel()
	for i, want := range k.want {
		s, err := entity.Get[Sale](ctx, in, fmt.Sprint(i))
		if s.Status == "cancelled" && want == "paid" {
			k.trace.failf("the paid sale %d is cancelled", i)
		}
		if err != nil || s.Status != want {
			return fmt.Errorf("sale %d is %q, want %q: %w", i, s.Status, want, err)
		}
	}
	for i := range shelves {
		shelf, err := entity.Get[Sale](ctx, in, shelfID(i))
		if want := k.deliveries * cratesPerShelf; err != nil || shelf.Crates != want {
			return fmt.Errorf("shelf %d has %d crates, want %d: %w", i, shelf.Crates, want, err)
		}
	}
	counter, err := entity.Get[Sale](ctx, in, counterID)
	if err != nil || counter.Runs < leastRuns || visits && counter.Visits != k.visits {
		return fmt.Errorf("the counter has %+v: %w", counter, err)
	}
	return nil
}

// cashier is the program of a process of a [kiosk].
type cashier struct {
	*job
	k  *kiosk
	in *entity.Instance[kioskKinds]
}

// open implements [program].
func (c *cashier) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	app := entity.NewApp[kioskKinds](c.name,
		entity.Applies[openSale](), entity.Applies[paySale](), entity.Applies[cancelSale](),
		entity.Applies[visitKiosk](), entity.Applies[sweepKiosk](), entity.Applies[stackCrate](),
	)
	drawShelves(&app, c.k.world)
	app.FollowSources = true
	if c.k.calm { // otherwise a member that is away would let the time pass, as the setting says
		app.IdleAfter = payWithin / 2
	}
	c.in, err = sheaf.Open(ctx, cfg, app)
	return c.in, err
}

// begin implements [program]. Each member tries to open the inlet, so it moves when one fails.
func (c *cashier) begin() { c.keepTrying("supply", c.supply) }

func (c *cashier) supply() error {
	if cuts := c.in.Cuts(); len(cuts) > 0 && cuts[0].Ended {
		return nil
	}
	props, err := bridge.Inlet(c.p.ctx, c.in, inletName, bridge.Config{Pending: 1 + c.draw(64)})
	if err != nil {
		return err
	}
	actors := &inletActors{job: c.job, newest: c.k.newest, parse: c.parse}
	actors.start(props)
	defer actors.stop()
	for actors.sealed.Err() == nil {
		actors.logHasGrown()
		c.pause(actors.sealed, visitEvery)
	}
	return actors.awaitEnd()
}

func (k *kiosk) newest() (n uint64, ends bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return uint64(len(k.log)), k.closed
}

func (c *cashier) parse(ctx actor.Context, inlet *actor.PID, n uint64) {
	k := c.k
	k.mu.Lock()
	line := &k.log[n-1]
	if line.free.IsZero() {
		line.free = time.Now().Add(line.stall)
	}
	events, wait := slices.Clone(line.events), time.Until(line.free)
	k.mu.Unlock()

	if wait > 0 {
		select {
		case <-time.After(wait):
		case <-c.p.ctx.Done():
		}
	}
	for i := range events {
		other := c.draw(i + 1)
		events[i], events[other] = events[other], events[i]
	}
	bridge.Put(ctx, inlet, n, events...)
}
