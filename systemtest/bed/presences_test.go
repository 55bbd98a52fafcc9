//go:build slow

package bed_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/entities/presences"
	"github.com/sheaf-go/sheaf/remote"
)

// TestPresencesEndWithTheirConnections lets tabs join entities, show values, leave and vanish, beside holders, kicks,
// transactions, deletions and a lock (I36). Two or three scenes follow each other, each once all tabs are connected
// again. The logs of the entities and the pages of the tabs must show:
//
//   - Each id has one Join and then one Leave, unless its entity is deleted. In the quiet at the end, the lists
//     equal the open connections. Then a closed tab leaves at once, and one that vanishes after its grace.
//   - A tab that keeps trying never leaves, and is never told to give up, unless a command or an operator ends it.
//     It tries the members in turn, 0.5 to 1.5 s after each failure, and waits 20 s for an answer. It may be offline
//     for 13 s while all is well, and for the whole of an outage of the store. If its grace has ended in that, it
//     may stay away for 10 s more.
//   - Each page ends with the newest values of its entity, and never has one of another.
//   - A flood of values delays no commit. In the end no member has a room or a goroutine left.
//
// The flags -bed.with and -bed.without take "journal", "tables", "bugs", "migration" and the names of the scenes. The
// first also takes "three".
//
//	presences_app_test.go     the methods          presences_scenes_test.go   the troubles and operations
//	presences_tabs_test.go    the clients          presences_flood_test.go    the flood, and lost values
//	presences_users_test.go   what the users do    presences_audit_test.go    the checks
func TestPresencesEndWithTheirConnections(t *testing.T) {
	total := campaign(t, runHotel)
	if total.all["schedules"] < 200 || *bedSkip != "" {
		return
	}
	names := []string{
		"holders", "kicks", "kicks in transactions", "deletions", "drop-pending", "joins that meet the lock",
		"tabs that their entities end", "panics in Leave", "deploys that migrate the visit", "lost packets of values",
		"floods of a stalled queue", "balancers that recover slowly",
	}
	for _, scene := range hotelScenes() {
		names = append(names, "scenes: "+scene.name)
	}
	for _, name := range names {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

// hotel is a schedule of presences.
type hotel struct {
	*stage
	hasBugs  bool // the Leave of some visits panics until the first deploy
	migrates bool // each version has another form of the visit
	lines    valueLines

	hasStormed bool // single messages may be lost from now on; only the goroutine of the schedule uses it

	isUnready atomic.Bool  // the balancer passes no try on
	commands  atomic.Int64 // numbers their keys
	browsers  sync.WaitGroup
	users     sync.WaitGroup // their acts

	record      sync.Mutex // guards the fields below; taken before the lock of a tab
	tabs        []*browserTab
	condemned   map[string]bool   // the presences that a command or an order is to end
	deleting    int               // commands for the mortal lounge that have no reply yet
	deletedAt   time.Time         // the last such reply
	outage      *backendtest.Rule // nil while the store works
	outageMends []func()
}

func runHotel(w *world) {
	h, scenes := newHotel(w)
	h.startMembers()
	h.awaitConnections()
	<-time.After(100 * time.Millisecond) // the keepers start their goroutines
	goroutines := countPresenceGoroutines()

	for range 3 + h.plan.draw(4) {
		h.openAnyTab()
	}
	for _, scene := range scenes {
		if h.awaitConnections(); !h.failed() {
			h.tracef("SCENE %s", scene.name)
			h.count("scenes: "+scene.name, 1)
			scene.play(h)
		}
	}
	h.awaitQuiet()
	if !h.failed() {
		h.closeTabs()
		h.awaitNoRemains(goroutines)
	}

	h.end()
	h.stopAll((*process).crash)
	h.running.Wait()
	h.visitors.Wait()
	h.users.Wait()
	h.browsers.Wait()
}

func newHotel(w *world) (_ *hotel, scenes []hotelScene) {
	has := func(name string, n int) bool { return w.plan.draw(n) == 0 && !leftOut(name) || askedFor(name) }
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	members := oneOf(w.plan, 1, 2, 3, 3)
	if askedFor("three") {
		members = 3
	}
	r.first = r.newStage("hotel", members)
	if has(journals.name, 5) && !askedFor("three") {
		journals.add(r)
	}
	if has(tables.name, 6) {
		tables.add(r)
	}
	h := &hotel{stage: r.first, condemned: map[string]bool{}, hasBugs: has("bugs", 8), migrates: has("migration", 2)}
	h.vnodes = 3
	h.base.RecordsPerSecond = 0
	h.program = h.newReception
	h.tap = func(p *process, next remote.Handler) remote.Handler { return valueTap{next, &h.lines, p} }

	all := slices.DeleteFunc(hotelScenes(), func(s hotelScene) bool { return leftOut(s.name) })
	for range 2 + w.plan.draw(2) {
		scenes = append(scenes, oneOf(w.plan, all...))
	}
	for _, s := range slices.CompactFunc(all, func(a, b hotelScene) bool { return a.name == b.name }) {
		if askedFor(s.name) {
			scenes = append(scenes, s)
		}
	}
	if h.hasBugs {
		scenes = append(scenes, hotelScene{"deploy", (*hotel).deploy})
	}
	return h, scenes
}

func (h *hotel) newReception(p *process) program {
	h.shareOutage(p)
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &reception{job: &job{stage: h.stage, p: p}, version: h.settings[p.id].version}
	if h.migrates {
		r.revision.Revision = r.version
	}
	return r
}

// awaitConnections waits until all members are there, and each open tab has a connection.
func (h *hotel) awaitConnections() {
	h.await("each tab is connected", func() bool {
		return h.whole() && !slices.ContainsFunc(h.openTabs(), func(b *browserTab) bool { return b.id() == "" })
	})
}

func (h *hotel) flush() {
	h.throughAMember("all is sealed", func(ctx context.Context, j *job) error { return j.p.instance().Flush(ctx) })
}

// awaitQuiet ends all faults, and checks the lists, the logs and the pages of the tabs that are still open.
func (h *hotel) awaitQuiet() {
	h.heal()
	acted := make(chan struct{})
	go func() {
		h.users.Wait()
		close(acted)
	}()
	h.await("each command has its reply", func() bool { return isDone(acted) })

	// A join that a tab has given up may have come last, and taken the presence. The tab soon notices, and joins again.
	<-time.After(3 * time.Second)
	h.awaitConnections()
	if h.failed() {
		return
	}

	// The last trouble may have ended a grace, which is then given again.
	sealed := h.awaitLists(2*presences.Grace + swift)
	if !h.failed() {
		h.auditLogs(sealed)
		h.awaitPages()
	}
}

func isDone(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
