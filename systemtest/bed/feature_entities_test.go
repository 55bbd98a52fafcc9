//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/view"
)

// entities adds an app of entities beside the others: a shop, whose orders call a service, and a
// [bank]. The files entities_*_test.go have their commands, each with its plain program.
var entities = feature{"entities", func(r *pipeline) {
	r.shop = r.newStage(shopName, 1+r.plan.draw(3))
	r.payments = newPayments(r.world)
	r.orders = numbered(6 + r.plan.draw(10))
	r.bank = newBank(r.shop)
	r.racks = drawRacks(r)
	r.endings = append(r.endings, r.awaitShop, r.awaitRacks)
}}

const shopName = "shop"

// shopKinds and those of [firstEdition] are all in a pipeline: each such struct compiles the engine again.
type shopKinds struct {
	Order   *Order
	Stock   *Stock
	Account *Account
	Journey *Journey
	Till    *Till

	Insurance *Insurance
	Card      *Card
	Voucher   *Voucher
	Rack      *Rack
}

// shopStates holds the entities at one epoch.
type shopStates = view.Snapshot[string, entity.State[shopKinds]]

var shopCodec = sheaf.CBOR[entity.State[shopKinds]]()

// numbered returns facts with the ids from 1 to n.
func numbered(n int) (all []fact) {
	for id := range uint64(n) {
		all = append(all, fact{ID: id + 1})
	}
	return all
}

// clerk is the program of a process of the app of entities.
type clerk struct {
	*job
	shop      shopInstance
	probeShop func(context.Context) error
	reader    rackReader
	bookmarks sync.Map // of its followers, by their numbers
	watched   watchedRacks
	warden    *warden
}

type shopInstance interface {
	producing[entity.Event]
	sheaf.Asked[entity.Event]
	Attach(ctx context.Context, name string, s sheaf.Source[entity.Event]) (<-chan struct{}, error)
}

// open implements [program].
func (c *clerk) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	c.shop, err = c.app().open(ctx, cfg)
	return c.shop, err
}

// check implements [staff].
func (c *clerk) check(ctx context.Context, cfg sheaf.Config) (sheaf.Verdict, error) {
	return c.app().check(ctx, cfg)
}

func (c *clerk) app() shopApp {
	if c.r.shopIsAlone {
		return newShopApp[rackKinds](c, append(c.rackParts(), c.r.observingParts()...), nil)
	}
	service, registry, sink, dead := c.r.payments, c.r.bank.registry, c.rows, c.r.bank.letters
	carrier, agency := c.r.bank.carrier, c.r.bank.travel.agency
	if c.trial || c.p.stray {
		carrier = newCarrier(c.world, carrier.limits)
		agency = newAgency(c.world)
		service = newPayments(c.world)
		registry = newRegistry(c.world)
		sink = &database[row]{w: c.world}
		dead = &database[entityLetter]{w: c.world}
	}
	version, releases := c.settings.version, c.r.bank.releases
	c.warden = newWarden(c)
	edition := c.edition()
	parts := slices.Concat(
		edition.parts,
		orderParts(c.warden, c.r.tracedCharge(service.client(c.returns.Load()))),
		c.r.observingParts(),
		giftParts(version),
		transferParts(),
		fetchParts(),
		clearingParts(),
		c.rackParts(),
		timerParts(),
		patrolParts(c.warden, c.world),
		burstParts(),
		lifeParts(c.warden, registry, releases.revision(version)),
		shipmentParts(c.warden, carrier, releases.revision(version)),
		journeyParts(agency, releases, version),
	)
	return edition.app(c, parts, []sheaf.Outlet{rows.To(sink), refusals.To(dead)})
}

// checkRejected fails the schedule at once if a command was rejected that no method has refused.
func (c *clerk) checkRejected(x sheaf.Rejected[entity.Event]) {
	if !strings.Contains(x.Err.Error(), errRefused.Error()) {
		c.trace.failf("%s: %v (%v at %s)", unexpectedRefusal, x.Err, x.Event, c.p.name)
	}
}

// begin implements [program].
func (c *clerk) begin() {
	if !c.r.shopIsAlone {
		peek(c.job, c.shop, c.askEntity)
	}
	c.visitRacks()
	c.keepMirror(c.shopTables)
	if !c.elastic && c.p.id != c.members[0] {
		return
	}
	if all := c.r.racks; all != nil {
		c.attach("racks", numbered(len(all.log)), func(f fact) entity.Event { return all.log[f.ID-1] })
	}
	if c.r.shopIsAlone {
		return
	}
	c.attach("orders", c.r.orders, c.r.tracedOrders())
	c.attach("errands", numbered(len(c.r.bank.errands)), func(f fact) entity.Event {
		return c.r.bank.errands[f.ID-1].event(c.r.bank.releases.revision(c.settings.version))
	})
	if log := c.r.bank.travel.log; len(log) > 0 {
		c.attach("journeys", numbered(len(log)), func(f fact) entity.Event {
			return log[f.ID-1](c.r.bank.releases.revision(c.settings.version))
		})
	}
	if c.r.reversible {
		c.attach("punches", numbered(punches), c.edition().punch)
	}
	if c.settings.version > 0 {
		c.attach(giftSource, c.r.orders, giftOf)
	}
}

// attach reads a log, and makes a command of each fact.
func (c *clerk) attach(name string, facts []fact, command func(fact) entity.Event) {
	c.keepTrying("attach "+name, func() error {
		source := logSource{factLog: &factLog{name: name, facts: facts}, r: c.r}
		_, err := c.shop.Attach(c.p.ctx, name, sheaf.MapSource(source, command))
		return err
	})
}

// probe implements [staff].
func (c *clerk) probe(ctx context.Context) error { return c.probeShop(ctx) }

// shopVersion returns the version of the entities' newest program. Only the operator may call it.
func (r *pipeline) shopVersion() int { return r.shop.version() }

// shopOutcome returns the rows and the dead letters of a plain program.
func (r *pipeline) shopOutcome() outcome {
	o := outcome{rows: slices.Clone(r.bank.want.rows), letters: r.bank.want.letters}
	for _, f := range r.orders {
		c := charge{N: f.ID}
		o.rows = append(o.rows, c.row(c.declined()))
	}
	return o
}

// awaitShop waits until a view of the entities has the states of a plain program.
func (r *pipeline) awaitShop() {
	// An idle program does not store the states that it has migrated, so a question brings an epoch.
	if rec := r.shop.inspect(lifecycle.Moment{}); rec != nil && rec.StateVersion != r.shopVersion() {
		r.shop.throughAMember("seal the migrated states", func(ctx context.Context, j *job) error {
			_, err := entity.Ask(ctx, j.p.program.(*clerk).shop, "0", showStock{})
			return err
		})
	}
	v, err := openView(r.over, r.shop, r.shop.place, entity.ViewConfig[shopKinds]{})
	if err != nil {
		r.failf("%v", err)
		return
	}
	r.awaitNoError("the entities have their last states", func() error { return r.compareShop(v.Snapshot()) })
	_ = v.Close()
}

func (r *pipeline) compareShop(all *shopStates) error {
	if err := r.bank.compare(all, r.shopVersion()); err != nil {
		return err
	}
	if err := r.compareCards(all); err != nil {
		return err
	}
	if err := r.compareOrders(all); err != nil {
		return err
	}
	if err := r.bank.travel.compare(all, r.bank.releases.revision(r.shopVersion())); err != nil {
		return err
	}
	for key, s := range all.All() {
		if s.Pending.Len() > 0 && s.Of.Journey == nil && s.Of.Insurance == nil || s.Of == (shopKinds{}) {
			return fmt.Errorf("entity %s has something pending, or is stored for nothing: %+v", key, s)
		}
	}
	return r.compareQueues()
}
