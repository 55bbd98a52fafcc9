//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/query"
)

// stallholder is the program of a process of a [festival]. Its app has no setting that makes it safer.
type stallholder struct {
	*job
	revision Revised
	stalls   *entity.Instance[festivalKinds]
}

func stallholderOf(t *entity.Turn) *stallholder { return entity.Use[*stallholder](t) }

func (h *stallholder) festivalApp() sheaf.App[string, entity.Event, entity.State[festivalKinds]] {
	releases, bank, sink := h.r.bank.releases, h.r.festival.acquirer, h.rows
	if h.trial || h.p.stray {
		bank = newAcquirer(h.world)
		sink = &database[row]{w: h.world}
	}
	h.revision = releases.revision(h.settings.version)

	parts := append(bank.parts(),
		entity.Provide(h), stallBook.Part(), entity.Joins[stroller](),
		entity.Applies[holdBooking](), entity.Applies[lapseBooking](), entity.Applies[relayPayment](),
		entity.Applies[payBooking](), entity.Applies[settleTakings](), entity.Applies[postTakings](),
		entity.Applies[packParcel](),
	)
	for v := range h.settings.version {
		if releases.converts(v) {
			parts = append(parts,
				stepFrom[Booking](v), stepFrom[Stall](v), stepFrom[Takings](v), stepFrom[stroller](v),
				stepFrom[holdBooking](v), stepFrom[lapseBooking](v), stepFrom[relayPayment](v), stepFrom[payBooking](v),
				stepFrom[settleTakings](v), stepFrom[postTakings](v), stepFrom[packParcel](v),
			)
		}
	}

	app := entity.NewApp[festivalKinds](shopName, parts...)
	drawShelves(&app, h.world)
	app.Version = h.settings.version
	app.Reversible = h.r.reversible
	app.Outputs = []sheaf.Outlet{rows.To(sink)}
	return app
}

// checkRevisions finds a value that has missed a step of migration, or has taken one twice.
func (h *stallholder) checkRevisions(command any, all ...Revised) {
	if slices.ContainsFunc(all, func(r Revised) bool { return r != h.revision }) {
		h.trace.failf("%s has the revision %v, and runs %T with %v", h.p.name, h.revision, command, all)
	}
}

// spoil is [Flaw.spoil], and counts the panics by their places.
func (h *stallholder) spoil(f Flaw, place string, turn func()) error {
	if h.revision.Revision < f.MendedIn {
		h.count("panics in "+place, 1)
	}
	return f.spoil(h.revision, turn)
}

// open implements [program].
func (h *stallholder) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	if h.stalls, err = sheaf.Open(ctx, cfg, h.festivalApp()); err != nil {
		return nil, err
	}
	return festivalInstance{h.stalls}, nil
}

// festivalInstance forgives Close its report of refused payments and of kept work. The audit finds work that is lost.
type festivalInstance struct {
	*entity.Instance[festivalKinds]
}

func (in festivalInstance) Close(ctx context.Context) error {
	return withoutRejections(in.Instance.Close(ctx))
}

// check implements [staff].
func (h *stallholder) check(ctx context.Context, cfg sheaf.Config) (sheaf.Verdict, error) {
	return sheaf.Check(ctx, cfg, h.festivalApp())
}

// probe implements [staff].
func (h *stallholder) probe(ctx context.Context) error { return probe(ctx, h.stalls, h.p.id) }

// begin implements [program].
func (h *stallholder) begin() {
	h.keepMirror(h.festivalTables)
	h.p.work.Go(h.stroll)
	if !h.elastic && h.p.id != h.members[0] {
		return
	}
	h.keepTrying("attach the bookings", func() error {
		events := sheaf.MapSource(h.r.festival.log, func(x bookingEvent) entity.Event { return x(h.revision) })
		_, err := h.stalls.Attach(h.p.ctx, "bookings", events)
		return err
	})
}

// stroll visits one stall after another, until the faults are healed.
func (h *stallholder) stroll() {
	for ; h.p.running() && !h.isHealed() && !h.failed(); h.pause(h.p.ctx, 2*time.Second) {
		h.visitStall()
	}
}

// visitStall leaves by plan, or lets the connection break.
func (h *stallholder) visitStall() {
	ctx, cancel := context.WithTimeout(h.p.ctx, 4*time.Second)
	defer cancel()
	visit := stroller{Revised: h.revision, Leaving: drawBug(h.chance, h.r.bank.releases)}
	presence, err := entity.Join(ctx, h.stalls, oneOf(h.chance, stallIDs...), "", visit)
	if err != nil {
		h.p.tracef("join: %v", err)
		return
	}
	h.count("presences", 1)
	h.pause(presence.Context(), 3*time.Second)
	if h.draw(2) == 0 {
		_ = presence.Leave(ctx) // after an error, the grace ends the presence
	}
}

// festivalTables compares the mirror with the states, and finds half a transaction in either.
func (h *stallholder) festivalTables() mirrorTables {
	return mirrorTables{
		open: func(ctx context.Context, e query.Engine) (*query.DB, error) { return query.Open(ctx, h.stalls, e) },
		queries: []string{
			`SELECT concat_ws(' ', _id, Status) FROM booking`,
			`SELECT concat_ws(' ', _id, Parcels) FROM stall`,
			`SELECT concat_ws(' ', _id, _row, Cents, Revision) FROM stall_book`,
		},
		stored: func(ctx context.Context, e sheaf.Epoch) ([]string, error) {
			all, err := h.statesAt(ctx, e)
			return all.lines(h.revision), err
		},
	}
}

// festivalStates holds the entities at one epoch.
type festivalStates struct {
	bookings map[string]*Booking
	stalls   map[string]*Stall
	pending  []string // the keys of those with work
}

func (h *stallholder) statesAt(ctx context.Context, e sheaf.Epoch) (festivalStates, error) {
	all := festivalStates{bookings: map[string]*Booking{}, stalls: map[string]*Stall{}}
	scan := h.stalls.At(ctx, e)
	for key, s := range scan.All() {
		if s.Of.Booking != nil {
			all.bookings[entity.ID(key)] = s.Of.Booking
		}
		if s.Of.Stall != nil {
			all.stalls[entity.ID(key)] = s.Of.Stall
		}
		if s.Pending.Len() > 0 {
			all.pending = append(all.pending, key)
		}
	}
	if err := scan.Err(); err != nil {
		return all, err
	}
	if err := all.checkBalance(); err != nil {
		h.failf("epoch %d shows half a transaction: %v", e, err)
	}
	return all, nil
}

func (all festivalStates) checkBalance() error {
	balances := map[string]int{}
	for _, s := range all.stalls {
		for entry, cents := range s.Entries {
			balances[entry] += cents
		}
	}
	for entry, cents := range balances {
		if cents != 0 {
			return fmt.Errorf("the halves of %q add up to %d", entry, cents)
		}
	}
	return nil
}

func (all festivalStates) lines(r Revised) (lines []string) {
	for id, b := range all.bookings {
		lines = append(lines, lineOf(id, b.Status))
	}
	for id, s := range all.stalls {
		lines = append(lines, lineOf(id, s.Parcels))
		for entry, cents := range s.Entries {
			lines = append(lines, lineOf(id, entry, cents, r.Revision))
		}
	}
	return lines
}
