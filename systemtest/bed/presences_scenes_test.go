//go:build slow

package bed_test

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/presences"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// hotelScene is a trouble, or an operation. It has ended when its function returns.
type hotelScene struct {
	name string
	play func(*hotel)
}

func hotelScenes() []hotelScene {
	return []hotelScene{
		{"kill", (*hotel).kill},
		{"cut", (*hotel).cut},
		{"storm", (*hotel).storm},
		{"outage", (*hotel).storeOutage},
		{"outage", (*hotel).storeOutage},
		{"tunnel", (*hotel).tunnel},
		{"loss", (*hotel).losePackets},
		{"deploy", (*hotel).deploy},
		{"restore", (*hotel).returnToPast},
		{"drop", (*hotel).dropPresence},
		{"flood", (*hotel).flood},
	}
}

// drawLength returns that of a trouble: short, about a grace, or several.
func (h *hotel) drawLength() time.Duration {
	least := oneOf(h.plan, 0, 10*time.Second, 15*time.Second, 20*time.Second, 40*time.Second)
	return least + time.Duration(h.plan.draw(8000))*time.Millisecond
}

// last lets some time pass, in which the users act.
func (h *hotel) last(d time.Duration) {
	h.bustle(d + time.Second)
	<-time.After(d)
}

func (h *hotel) drawProcess() *process { return h.processOf(oneOf(h.plan, h.members...)) }

// kill ends a process by force or by a signal. Its member may stay away for long.
func (h *hotel) kill() {
	p := h.drawProcess()
	h.bustle(time.Second)
	h.plan.pause(h.over, time.Second)

	h.tracef("KILL %s", p.name)
	h.setAway(p.id, true)
	oneOf(h.plan, p.crash, p.crash, p.terminate)()
	h.last(oneOf(h.plan, 0, h.drawLength()))
	h.setAway(p.id, false)
}

// cut takes a process from its peers. It may lose the store too, or stand still.
func (h *hotel) cut() {
	p, way := h.drawProcess(), oneOf(h.plan, "peers", "peers and store", "pause")
	h.tracef("CUT %s: %s", p.name, way)
	if way == "pause" {
		defer h.net.Suspend(p.address)()
	} else {
		defer h.net.Isolate(p.id)()
	}
	if way != "peers" {
		defer spoilStore(p.store, backendtest.Rule{Hold: true})()
	}
	h.last(h.drawLength())
}

// storm has the faults of all other schedules, which overlap.
func (h *hotel) storm() {
	h.hasStormed = true
	h.bustle(3 * time.Second)
	for range 2 + h.plan.draw(4) {
		h.fault()
		h.plan.pause(h.over, time.Second)
	}
	h.plan.pause(h.over, 5*time.Second)
	h.mend()
}

// storeOutage fails or holds the requests of all members, or only their writes. Connections break in its midst, and
// a process may die. Half of the balancers pass nothing on meanwhile, as after a failed check of health.
func (h *hotel) storeOutage() {
	rule := oneOf(h.plan, backendtest.Rule{}, backendtest.Rule{Hold: true}, backendtest.Rule{Op: backendtest.Create})
	length, isUnready := h.drawLength(), h.plan.draw(2) == 0
	if h.local != nil { // its journal replies without the store
		isUnready = false
	}
	h.tracef("OUTAGE for %v: %+v, the balancer gives up: %v", length, rule, isUnready)
	h.beginOutage(rule)
	h.isUnready.Store(isUnready)

	// If each grace ends well within the outage, it is given again. So the balancer may take long to recover.
	const breaksWithin, recovery = 5 * time.Second, 10 * time.Second
	recoversSlowly := isUnready && length > breaksWithin+presences.Grace && h.plan.draw(2) == 0
	for _, b := range h.openTabs() {
		if recoversSlowly || h.draw(2) == 0 {
			h.users.Go(func() {
				h.pause(h.over, breaksWithin)
				b.goOffline(0)
			})
		}
	}
	victim := h.drawProcess()
	if h.plan.draw(4) == 0 {
		h.tracef("KILL %s", victim.name)
		h.setAway(victim.id, true) // each start would fail
		victim.crash()
	}
	h.last(length)
	h.endOutage()
	h.setAway(victim.id, false)
	if recoversSlowly {
		h.count("balancers that recover slowly", 1)
		<-time.After(recovery)
	}
	h.isUnready.Store(false)
}

func (h *hotel) beginOutage(rule backendtest.Rule) {
	h.record.Lock()
	h.outage = &rule
	h.record.Unlock()
	for _, id := range h.members {
		h.shareOutage(h.processOf(id))
	}
}

// shareOutage gives a process the outage of the store, if there is one.
func (h *hotel) shareOutage(p *process) {
	h.record.Lock()
	defer h.record.Unlock()
	if h.outage != nil {
		h.outageMends = append(h.outageMends, spoilStore(p.store, *h.outage))
	}
}

func (h *hotel) endOutage() {
	h.tracef("the outage is over")
	h.record.Lock()
	defer h.record.Unlock()
	for _, mend := range h.outageMends {
		mend()
	}
	h.outage = nil
	h.outageMends = nil
}

// tunnel takes tabs offline for so long that their next tries only just come within the grace.
func (h *hotel) tunnel() {
	const longest = presences.Grace - 2*time.Second
	for _, b := range h.openTabs() {
		if b.id() != "" && h.draw(2) == 0 {
			b.goOffline(oneOf(h.chance, longest, longest/2))
		}
	}
	<-time.After(longest)
}

// losePackets loses the last values of some tabs on their way to the other members.
func (h *hotel) losePackets() {
	h.lines.setLosing(true)
	for _, b := range h.openTabs() {
		h.movePointer(b)
	}
	<-time.After(time.Second)
	h.lines.setLosing(false)
	h.awaitPages()
}

// deploy rolls out the next version, which has the fix for Leave, and may migrate the visit.
func (h *hotel) deploy() {
	if h.migrates {
		h.count("deploys that migrate the visit", 1)
	}
	h.bustle(3 * time.Second)
	h.rollOut(func(own *settings) { own.version++ })
}

// returnToPast brings back presences that have left, and forgets some that have joined.
func (h *hotel) returnToPast() {
	h.flush()
	if h.plan.draw(2) == 0 {
		h.backUp()
	} else {
		h.points = append(h.points, savepoint{pin: h.pin()})
		h.r.attend("the store shows the pin", func() bool {
			return h.inspect(lifecycle.Moment{Pin: h.points[len(h.points)-1].pin}) != nil
		})
	}
	h.withAnyTab((*browserTab).leave)()
	h.openAnyTab()
	h.last(2 * time.Second)
	if !h.failed() {
		h.goBack(h.points[len(h.points)-1])
	}
}

// dropPresence is sheaf drop-pending for a presence.
func (h *hotel) dropPresence() {
	h.flush()
	listed := h.readLounges().listed
	if len(listed) == 0 {
		return
	}
	item := oneOf(h.chance, listed...)
	id := presenceIn(item)
	h.tracef("DROP %s", id)
	h.condemn(id)
	h.amend("drop-pending", func(n *ledger.Record) error {
		_, err := agenda.Order(n, &item, "")
		return err
	})
	h.await("the presence is dropped", func() bool {
		<-time.After(time.Second)
		h.flush()
		return !slices.Contains(h.readLounges().ids(), id)
	})
}
