//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// TestDefaultsHoldTogether is [TestFeaturesAreRightTogether] for one app whose commands each use many features at once:
// transactions, undoings, kept work, leads, shelves, the mirror and presences. It draws all operations and faults, and
// half of the schedules are one process with a continuous backup, mostly under its lease.
func TestDefaultsHoldTogether(t *testing.T) {
	total := campaign(t, func(w *world) { newFestivalPipeline(w).runToEnd() })
	if total.all["schedules"] < 200 || *bedSkip != "" {
		return
	}
	for _, name := range []string{
		"panics in a draft", "panics in an atomic command", "panics in a command with steps", "panics in a timer",
		"panics in Leave", "presences ended by drafts", "steps of a later release", "tips", "long stops",
		"checked mirrors", "lost disks", "pauses by going back", "bugs mended",
	} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

// festival is the part of a [pipeline] whose only app is that of festival_app_test.go. The end of each booking does not
// depend on how commands interleave, so a plain program knows it.
type festival struct {
	r        *pipeline
	plans    []bookingPlan
	log      *topic[bookingEvent]
	acquirer *acquirer

	// The outcome of the plain program. Its rows are in the pipeline's bank.
	statuses map[string]string // by booking
	entries  []stallEntry
	paid     []uint64

	mu   sync.Mutex       // guards tips
	tips map[string]int32 // each tip with a reply, and how often the app had gone back before
}

// bookingEvent is an event of the log, as a release reads it.
type bookingEvent func(Revised) entity.Event

type stallEntry struct {
	stall, entry string
	cents        int
}

var stallIDs = []string{"east", "north", "west"}

func newFestivalPipeline(w *world) *pipeline {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{}), shopIsAlone: true}
	r.shop = r.newStage(shopName, 1+w.plan.draw(3))
	r.first = r.shop
	r.drawFeatures([]feature{reversible, tables, observed, erasing})
	if w.seed%2 == 0 {
		continuousBackup.add(r)
	}
	if budget := r.shop.base.RecordsPerSecond; budget > 0 && budget <= 5 {
		// Transactions that queue for long give way after half a second, and then after twice that each time. With such
		// slow commits, each needs several tries.
		w.morePatience = 5 * patience
	}
	r.bank = newEmptyBank(r.shop, drawReleases(w.plan, r.reversible))

	f := &festival{
		r: r, log: newTopic[bookingEvent](oneOf(w.plan, 0, 500*time.Millisecond)), acquirer: newAcquirer(w),
		statuses: map[string]string{}, tips: map[string]int32{},
	}
	for _, x := range numbered(8 + w.plan.draw(8)) {
		plan := drawBookingPlan(w.plan, x.ID, r.bank.releases)
		f.plans = append(f.plans, plan)
		f.runPlain(plan)
	}
	r.tracef("festival: %+v, %+v", r.bank.releases, f.plans)
	r.festival = f
	r.beside.Go(f.writeLog)
	r.beside.Go(f.giveTips)
	r.endings = append(r.endings, f.awaitEnd)
	mirrored.add(r)
	return r
}

func drawTwoStalls(d *dice) (from, to string) {
	first := d.draw(len(stallIDs))
	second := first + 1 + d.draw(len(stallIDs)-1)
	return stallIDs[first], stallIDs[second%len(stallIDs)]
}

// drawBug draws a flaw that never refuses.
func drawBug(d *dice, x releases) Flaw { return oneOf(d, Flaw{}, Flaw{}, Flaw{MendedIn: x.mendedIn}) }

func drawBookingPlan(d *dice, n uint64, x releases) bookingPlan {
	p := bookingPlan{
		N: n, IsUnpaid: d.draw(8) == 0, IsRelayed: d.draw(2) == 0, IsDeclined: d.draw(8) == 0, AtOnce: d.draw(2) == 0,
		Refund: drawBug(d, x), Lapse: drawBug(d, x),
	}
	p.From, p.To = drawTwoStalls(d)
	*oneOf(d, &p.Giver, &p.Taker, &p.Desk, &p.Payment, &p.Payment) = drawFlaw(d, x)
	return p
}

// runPlain does a booking as a plain program.
func (f *festival) runPlain(p bookingPlan) {
	status := bookingLapsed
	switch {
	case p.IsUnpaid, p.IsDeclined, p.Giver.refused(), p.Taker.refused(), p.Desk.refused():
	case p.Payment.refused():
		f.settlePlain(p.sale(Revised{}))
		f.settlePlain(p.refund(Revised{}))
	default:
		f.settlePlain(p.sale(Revised{}))
		f.paid = append(f.paid, p.N)
		status = bookingPaid
	}
	f.statuses[p.id()] = status
	want := f.r.bank.want
	want.rows = append(want.rows, row{Key: p.id(), What: status})
}

func (f *festival) settlePlain(c settleTakings) {
	f.entries = append(f.entries, stallEntry{c.From, c.Entry, -c.Cents}, stallEntry{c.To, c.Entry, c.Cents})
	want := f.r.bank.want
	want.rows = append(want.rows, row{Key: c.From, What: c.Entry}, row{Key: c.To, What: c.Entry})
}

// awaitSource comes before the first booking. Timers wait only for a source of which the store knows that it has
// been caught up.
func (f *festival) awaitSource() {
	f.r.attend("the store knows that timers wait for the bookings", func() bool {
		rec := f.r.shop.inspect(lifecycle.Moment{})
		return rec != nil && rec.KnowsBacklogs()
	})
}

// writeLog adds the bookings as the operator releases them. Each payment follows by the clock, long before its booking
// would lapse, even if the app is down then.
func (f *festival) writeLog() {
	r := f.r
	for i, p := range f.plans {
		if !r.when(r.over.Done(), func() bool { return r.released*len(f.plans) > i*100 }) {
			return
		}
		f.log.add(func(x Revised) entity.Event { return entity.Telling(p.id(), holdBooking{x, p}) })
		if !p.IsUnpaid {
			r.beside.Go(func() {
				r.pause(r.over, 2*time.Second)
				f.log.add(p.payment)
			})
		}
	}
	f.log.setEnd(r.when(r.over.Done(), func() bool { return r.ending }))
}

func (p bookingPlan) payment(x Revised) entity.Event {
	if p.IsRelayed {
		return entity.Telling(p.id(), relayPayment{x, p})
	}
	return entity.Telling(p.id(), payBooking{x, p})
}

// giveTips is a caller whose transactions compete with those of the bookings. It repeats each with its idempotency key.
func (f *festival) giveTips() {
	const tries = 3
	r := f.r
	for n := 1; !r.isHealed() && r.over.Err() == nil; n++ {
		tip := settleTakings{Entry: fmt.Sprint("tip ", n), Cents: n, AtOnce: r.draw(2) == 0, IsTip: true}
		tip.From, tip.To = drawTwoStalls(r.chance)
		for range tries {
			r.pause(r.over, time.Second)
			f.giveTip(tip)
		}
	}
}

func (f *festival) giveTip(tip settleTakings) {
	returns := f.r.shop.returns.Load() // before the members, so that it is not ahead of theirs
	members := f.r.shop.opened()
	if len(members) == 0 {
		return
	}
	h := oneOf(f.r.chance, members...).program.(*stallholder)
	ctx, cancel := context.WithTimeout(h.p.ctx, 2*time.Second)
	defer cancel()
	tip.Revised = h.revision
	if err := entity.TellOnce(ctx, h.stalls, sheaf.Once{ID: tip.Entry, Keep: time.Hour}, tip.Entry, tip); err != nil {
		h.p.tracef("%s: %v", tip.Entry, err)
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.tips[tip.Entry] = returns
}

// steer perhaps pauses or resumes the calls, or stops the app for longer than a booking is held.
func (f *festival) steer() {
	r := f.r
	if r.failed() {
		return
	}
	switch r.plan.draw(8) {
	case 0:
		r.pauseCalls(steer.AllTypes)
	case 1, 2, 3:
		r.resumeCalls(steer.AllTypes)
	case 4:
		f.stopForLong()
	case 5: // the second stop meets the payments that the first has made late
		f.stopForLong()
		r.attend("every member has its vnodes", r.shop.whole)
		r.plan.pause(r.over, relayTime)
		f.stopForLong()
	}
}

func (f *festival) stopForLong() {
	f.r.count("long stops", 1)
	f.r.shop.stop()
	<-time.After(lapseAfter + 2*time.Second)
	f.r.shop.startAll()
}

// awaitEnd waits until the store has the states of the plain program, and nothing is pending.
func (f *festival) awaitEnd() {
	f.r.awaitNoError("the festival has its last states", func() error {
		members, newest := f.r.shop.opened(), f.r.shop.inspect(lifecycle.Moment{})
		if len(members) == 0 || newest == nil {
			return errors.New("the app does not run")
		}
		h := members[0].program.(*stallholder)
		ctx, cancel := context.WithTimeout(h.p.ctx, swift)
		defer cancel()
		all, err := h.statesAt(ctx, newest.Epoch)
		if err != nil {
			return err
		}
		return errors.Join(f.compareBookings(all), f.compareStalls(all), f.acquirer.compare(f.paid))
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.r.count("tips", len(f.tips))
}

func (f *festival) compareBookings(all festivalStates) error {
	statuses := map[string]string{}
	for id, b := range all.bookings {
		statuses[id] = b.Status
	}
	if !maps.Equal(statuses, f.statuses) || len(all.pending) > 0 {
		return fmt.Errorf("the bookings are %v, want %v; work is pending in %q", statuses, f.statuses, all.pending)
	}
	return nil
}

func (f *festival) compareStalls(all festivalStates) error {
	var entries []stallEntry
	tips := map[string]bool{}
	for id, s := range all.stalls {
		parcels := 0
		for entry, cents := range s.Entries {
			if cents > 0 {
				parcels++
			}
			if strings.HasPrefix(entry, "tip ") {
				tips[entry] = true
			} else {
				entries = append(entries, stallEntry{id, entry, cents})
			}
		}
		if s.Parcels != parcels || len(s.Strollers) > 0 {
			return fmt.Errorf("stall %s is %+v, want %d parcels and no stroller", id, s, parcels)
		}
	}
	if err := differ(entries, f.entries); err != nil {
		return fmt.Errorf("the entries of the stalls: %w", err)
	}
	return f.compareTips(tips)
}

// compareTips returns an error if a tip is missing whose reply came after the app last went back.
func (f *festival) compareTips(stored map[string]bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for entry, returns := range f.tips {
		if returns == f.r.shop.returns.Load() && !stored[entry] {
			return fmt.Errorf("%s has had its reply, and is lost", entry)
		}
	}
	return nil
}
