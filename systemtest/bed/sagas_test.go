//go:build slow

package bed_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// TestSagasEndRight runs sagas with drawn steps against a model of the outside world. Customers
// signal, cancel and delete them, an operator uses each command, and processes crash. In the end all
// effects of a saga stand or none, unless it names an abandoned step, and no cent is lost.
func TestSagasEndRight(t *testing.T) {
	least := uint64(8)
	if !slowtest.Wanted() {
		least = leastSchedules
	}
	campaignOf(t, least, runMarket)
}

// market is a schedule of sagas. Only its operator uses the fields that change.
type market struct {
	*stage
	outside *outside
	log     *wishLog

	// In a calm market processes crash and restart, and nothing else fails. So what is sealed reaches
	// the coordinator soon, which the checks of tries need.
	calm      bool
	steps     []dealStep // of a Deal
	substeps  []dealStep // of a Subdeal
	childKeep time.Duration
	deals     []*deal  // by their numbers
	scripts   [][]wish // what each customer has yet to ask for
	told      []wish   // those that were given with Tell

	sealed  sealedMarket
	pauses  []*callPause
	ordered map[string]bool // by customer: an order was given for one of the items
	hurried map[string]bool // by customer: that item was no call
}

func runMarket(w *world) {
	m := newMarket(w)
	m.startMembers()
	m.serveCustomers()
	for range 6 + m.plan.draw(6) {
		if m.failed() {
			break
		}
		m.operate()
		m.serveCustomers()
		m.watchFor(oneOf(m.plan, 20*time.Millisecond, 200*time.Millisecond, time.Second))
	}
	m.finish()
	m.traceStates()
	m.end()
	m.stopAll((*process).crash)
	m.running.Wait()
	m.visitors.Wait()
}

func newMarket(w *world) *market {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("market", oneOf(w.plan, 1, 1, 1, 1, 2, 3))
	for _, f := range []feature{journals, tables} {
		if w.plan.draw(4) == 0 && !leftOut(f.name) || askedFor(f.name) {
			f.add(r)
			w.count("markets with "+f.name, 1)
		}
	}
	m := &market{
		stage: r.first, log: &wishLog{r: r}, calm: w.plan.draw(3) > 0,
		ordered: map[string]bool{}, hurried: map[string]bool{},
	}
	m.vnodes = 3
	if m.calm {
		m.loss = 0
	}
	m.tracef("calm: %v, journal: %v", m.calm, r.journals)
	m.outside = newOutside(m)
	m.program = func(p *process) program { return &broker{job: &job{stage: m.stage, p: p}, m: m} }
	m.drawPlans()
	for range 5 + m.plan.draw(4) {
		m.drawCustomer()
	}
	return m
}

// finish heals all faults, lets the sagas end, and compares them with the books.
func (m *market) finish() {
	m.heal()
	for !m.failed() && m.serveCustomers() {
		m.watchFor(lookEvery)
	}
	m.resumeCalls()
	m.await("all sagas have ended", func() bool {
		m.watchFor(lookEvery)
		m.endStuck()
		return m.atRest()
	})
	if !m.failed() {
		m.audit()
	}
}

// broker is the program of a process of a [market].
type broker struct {
	*job
	m     *market
	sagas *entity.Instance[marketKinds]
}

// open implements [program].
func (b *broker) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	app := entity.NewApp[marketKinds](b.name,
		dealPart[Deal](b, 1000*time.Hour, b.m.steps),
		dealPart[Subdeal](b, b.m.childKeep, b.m.substeps),
		entity.Applies[payment](),
		entity.Applies[purge](),
	)
	drawShelves(&app, b.m.world)
	app.Errors = []error{errRefused}
	app.DeadLetter = func(x sheaf.Rejected[entity.Event]) { b.p.tracef("rejected: %v: %.200v", x.Event, x.Err) }
	b.sagas, err = sheaf.Open(ctx, cfg, app)
	return b.sagas, err
}

// begin implements [program].
func (b *broker) begin() {
	if !b.elastic && b.p.id != b.members[0] {
		return
	}
	b.keepTrying("attach", func() error {
		_, err := b.sagas.Attach(b.p.ctx, wishSource, b.m.log)
		return err
	})
}
