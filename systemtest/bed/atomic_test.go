//go:build slow

package bed_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

// TestTransactionsAreSerializable draws trees of steps over a few entities, whose roots have the method Atomic (I34).
// Beside them, plain commands hold the same entities through slow calls, and others pass and abort. All meet kills, a
// deploy with a migration and a fix, a rescale and a restore. Each write appends its id to a list, and each read
// tells what it has seen:
//
//   - The graph of who has written and read before whom, with the order of the callers, has no cycle.
//   - What has failed is in no list, row, sink, service or reader. All else is, once its reply comes.
//   - No view, no scan of an epoch and no query shows half of a transaction. A query has each earlier reply.
//   - Every transaction ends, and leaves no draft. No error comes that its tree does not explain.
//   - A transaction that waits for one entity frees its others, and a deadlock ends at once.
//
// Odd seeds run on one disk, and even ones on three members. The flag -bed.with takes "journal", "three", "tables",
// "deploy", "bugs", "rescale", "restore", "kills", "views", "mirror", "siege" and "knot". The flag -bed.without takes
// all but the first two.
//
//	atomic_trees_test.go     what is drawn     atomic_audit_test.go       the checks of errors and effects
//	atomic_app_test.go       the methods       atomic_order_test.go       the check of the serial order
//	atomic_callers_test.go   the callers       atomic_snapshots_test.go   the check of views and scans
//	atomic_waits_test.go     two scenes that check how long a transaction keeps others waiting
//	atomic_mirror_test.go    the queries
func TestTransactionsAreSerializable(t *testing.T) {
	total := campaignOf(t, 8, runExchange)
	if total.all["schedules"] < 1000 || *bedSkip != "" {
		return
	}
	for _, name := range []string{
		"crashes", "sieges", "knots", "pictures", "drafts at a deploy", "drafts at a rescale", "drafts at a restore",
		"transactions that commit", "cancelled timers", "faults of callers", "pictures by queries",
		byRefusal, byTimeout, byAbort, byCallBack, byTangle,
	} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

// exchange is a schedule of transactions.
type exchange struct {
	*stage
	forest
	log       *fairLog
	requests  []*request
	siege     *siege     // nil if it has none
	knot      []*request // likewise
	hasAborts bool
	hasViews  bool

	moments atomic.Int64 // orders the beginnings and the replies of requests
	callers sync.WaitGroup
	calling context.Context // ends when the callers hang up
	hangUp  context.CancelFunc

	record   sync.Mutex          // guards the fields below
	notified map[string]int32    // the nodes that have called the service, with the restores before their last calls
	glances  []sight             // of readers outside any command, since the last restore
	pictures map[int32][]picture // by the restores before them
	rejected map[*request]bool   // those that have become dead letters
}

const exchangeSource = "roots"

func runExchange(w *world) {
	x, operations := newExchange(w)
	x.startMembers()
	x.log.add(entity.Telling("first", launch{}))
	x.awaitEpoch()

	x.startCallers(x.requests)
	for _, operate := range operations {
		if x.plan.pause(x.over, time.Second); !x.failed() {
			operate()
		}
	}
	sealed := x.awaitRest()
	if x.siege != nil && !x.failed() {
		x.besiege()
		sealed = x.awaitRest()
	}
	if x.knot != nil && !x.failed() {
		x.tieKnot()
		sealed = x.awaitRest()
	}
	if !x.failed() {
		x.audit(sealed)
	}

	x.dismissCallers()
	x.end()
	x.stopAll((*process).crash)
	x.running.Wait()
}

// newExchange also returns what the operator does meanwhile.
func newExchange(w *world) (_ *exchange, operations []func()) {
	has := func(name string, n int) bool { return w.plan.draw(n) == 0 && !leftOut(name) || askedFor(name) }
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("exchange", 3)
	if askedFor(journals.name) || w.seed%2 == 1 && !askedFor("three") {
		journals.add(r)
	}
	if has(tables.name, 8) {
		tables.add(r)
	}
	x := &exchange{
		stage: r.first, log: &fairLog{r: r},
		notified: map[string]int32{}, pictures: map[int32][]picture{}, rejected: map[*request]bool{},
	}
	x.forest = forest{d: w.plan, nodes: map[string]*node{}}
	x.vnodes = 3
	x.loss = 0
	x.base.RecordsPerSecond = 0
	x.program = func(p *process) program {
		w.mu.Lock()
		defer w.mu.Unlock()
		revision := Revised{x.settings[p.id].version}
		return &exchangeDesk{job: &job{stage: x.stage, p: p}, x: x, revision: revision, restores: x.returns.Load()}
	}

	insert := func(operate func()) {
		operations = slices.Insert(operations, w.plan.draw(len(operations)+1), operate)
	}
	for range 2 {
		if has("kills", 3) {
			insert(x.kill)
		}
	}
	if has("rescale", 4) {
		insert(x.rescale)
	}
	if has("deploy", 3) {
		x.hasBugs = has("bugs", 2)
		insert(x.deploy)
	}
	if has("restore", 4) {
		at := w.plan.draw(len(operations) + 1)
		operations = append(slices.Insert(operations, at, x.backUp), x.returnToBackup)
	}

	for range 6 + w.plan.draw(6) {
		x.requests = append(x.requests, x.drawRequest())
	}
	if has("siege", 16) {
		x.siege = x.drawSiege()
	}
	if has("knot", 16) {
		x.knot = x.drawKnot()
	}
	x.hasViews = has(views.name, 4)
	if has(mirrored.name, 4) {
		w.addMirrors()
	}
	return x, operations
}

func (x *exchange) kill() {
	x.count("crashes", 1)
	if p := x.processOf(oneOf(x.plan, x.members...)); p != nil {
		x.tracef("CRASH %s", p.name)
		p.crash()
	}
}

func (x *exchange) deploy() {
	x.tracef("DEPLOY")
	x.count("drafts at a deploy", x.readSealed().drafts)
	x.rollOut(func(own *settings) { own.version++ })
}

func (x *exchange) rescale() {
	x.stop()
	done := x.rewrite("rescale", lifecycle.RewriteOptions{Capacity: 3 + x.plan.draw(3)})
	x.tracef("RESCALE to %d", done.Vnodes)
	x.count("drafts at a rescale", x.readSealed().drafts)
	x.resume(done)
}

// returnToBackup lets the callers ask again, since their replies may no longer hold.
func (x *exchange) returnToBackup() {
	x.dismissCallers()
	x.goBack(x.points[0])
	x.count("drafts at a restore", x.readSealed().drafts)

	x.record.Lock()
	x.glances = nil
	x.record.Unlock()
	x.startCallers(x.requests)
}

// awaitRest waits until each caller has its reply, and nothing is pending or on its way.
func (x *exchange) awaitRest() (sealed *sealedExchange) {
	var open []string
	began := time.Now()
	x.awaitWithin(2*patience, "every transaction has ended", func() bool {
		<-time.After(200*time.Millisecond + time.Since(began)/4)
		x.r.attend("the sink is set back", func() bool { return true })

		// The replies come first: with a journal, an earlier epoch may lack their turns.
		if open = x.openRequests(); len(open) > 0 {
			return false
		}
		x.throughAMember("all is sealed", func(ctx context.Context, j *job) error { return j.p.instance().Flush(ctx) })
		sealed = x.readSealed()
		return len(sealed.pending) == 0
	})
	if x.failed() {
		x.tracef("OPEN %q", open)
		for _, item := range x.readSealed().pending {
			x.tracef("PENDING %s", item)
		}
	}
	return sealed
}
