//go:build slow

package bed_test

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// features lists what the apps of a [pipeline] may use. Each has a file feature_*_test.go, and is drawn for half of the schedules;
// entities, which cost a cluster of their own, and journals, which leave none, for a quarter.
func features() []feature {
	return []feature{
		reversible,
		journals, continuousBackup,
		sources, resumable, earlyEnd, severalKeys, stragglers, deadLetters, asks,
		sends, feed, entities, laggingSinks, fastEpochs,
		aggregates, sessions, calendar, running, joins, expiry, timers, inOrder, rollingSums, failingParts, turnTimeout, views, differingTries, tables,
		heldLevel, inlet, largeStates, observed, erasing, perMember, mirrored,
	}
}

// operations lists what the operator of a [pipeline] may do. Each has a file operation_*_test.go.
func operations() []operation {
	return []operation{
		pin, backup, restore, rollback, snapshot, rescale, fork, trialRestore, upgrade, changeSettings, outage,
		fullStore, damagedObject,
	}
}

// feature is something that an app uses.
type feature struct {
	name string
	// add adds the feature to a schedule, before its logs are written and its members start.
	add func(*pipeline)
}

// operation is something that an operator does.
type operation struct {
	name string
	// do does it to one app, and calls [pipeline.used] if it was carried out.
	do func(*stage)
}

// pairsFrom is the number of schedules from which a campaign must have brought every pair together.
const pairsFrom = 100

// TestFeaturesAreRightTogether runs apps with a drawn set of features on clusters, while an operator carries out drawn operations, under the
// faults of [TestClustersKeepTheirPromises]. The operator knows only what commands and errors print, and follows their advice. In the end the
// sinks and the states must be those of a plain program (I5, I13, I14, I17, I19, I20).
func TestFeaturesAreRightTogether(t *testing.T) {
	total := campaign(t, runPipeline)
	var names []string
	for _, f := range features() {
		names = append(names, f.name)
	}
	for _, o := range operations() {
		names = append(names, o.name)
	}
	names = slices.DeleteFunc(names, leftOut)
	if schedules := total.all["schedules"]; schedules >= pairsFrom {
		table, never := total.pairTable(names)
		t.Logf("how many of %d schedules had each pair:\n%s", schedules, table)
		if len(never) > 0 {
			t.Errorf("these pairs never met: %q", never)
		}
	}
}

// pipeline is a schedule of one app that reads logs, and perhaps of a second one that follows it, and of one of entities.
type pipeline struct {
	*world
	first, second *stage // the second is nil without a feed
	shop          *stage // nil without entities, as are the next three
	orders        []fact
	payments      *payments
	bank          *bank
	racks         *racks    // nil without collections
	festival      *festival // nil unless it is the shop
	shopIsAlone   bool      // the shop is the first app, and has only the racks or a festival
	logs          []*factLog
	kinds         []*kind

	// Features add to these.
	shapes      []func(*factLog, *fact) // change each fact of the logs
	programs    []func(*job)            // run in each process of the first app
	holds       []func() bool           // keep the logs from ending while they return true
	extra       []fact                  // come from elsewhere than the logs
	endings     []func()                // wait for the last results, while the members still run
	beside      sync.WaitGroup          // goroutines that end with their process or with the schedule
	tries       *tries                  // nil if all tries of a turn are alike
	turnTimeout time.Duration
	journals    bool            // each app is one process with a journal
	backsUp     bool            // and has a continuous backup
	large       bool            // see largeStates
	historyKeep time.Duration   // see observed; 0 without it
	reversible  bool            // all apps set App.Reversible
	endsSoon    bool            // the logs end without waiting for the operator
	gap         time.Duration   // most time between two reads of a log
	seen        map[string]bool // features and operations that the schedule had; the operator's goroutine writes it

	// The operator keeps the outcomes of the plain programs, as long as the same facts are late.
	outcomes map[*stage]outcome
	late     map[uint64]bool

	progress sync.Mutex    // guards the fields below, and those of features that say so
	released int           // how much of each log exists, in percent
	ending   bool          // the operator has finished
	changed  chan struct{} // closed and replaced at each change
}

// runPipeline runs a schedule.
func runPipeline(w *world) { newPipeline(w, features()).runToEnd() }

func (r *pipeline) runToEnd() {
	for _, s := range r.stages() {
		s.startMembers()
	}
	rounds := 3 + r.plan.draw(4)
	if r.festival != nil {
		r.festival.awaitSource()
		rounds /= 2 // each has more to meet
	}
	for range rounds {
		r.advance()
		r.steerCalls()
		if r.festival != nil {
			r.festival.steer()
		}
		r.mayRise()
		r.mayTakeBack()
		r.mayErase()
		r.mayLoseDisk()
		if s, o := oneOf(r.plan, r.stages()...), oneOf(r.plan, operations()...); !r.failed() && !leftOut(o.name) {
			r.tracef("OPERATION %s of %s", o.name, s.name)
			o.do(s)
		}
	}
	r.deployAgain()
	r.mendBug()
	r.finish()
	r.eraseAll()
	r.awaitBackups()
	r.tracePending()
	r.end()
	for _, s := range r.stages() {
		s.closeAll()
		s.running.Wait()
		if s.visitors.Wait(); s.local != nil {
			r.count("writes that met a loss of power", s.local.Lost())
		}
	}
	r.beside.Wait()
	r.verifyBackups()
	if !r.failed() {
		r.verify()
	}
	r.countPairs(slices.Collect(maps.Keys(r.seen)))
}

func newPipeline(w *world, from []feature) *pipeline {
	r := &pipeline{world: w, gap: 60 * time.Millisecond, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first, r.logs, r.kinds = r.newStage("first", 1+w.plan.draw(3)), []*factLog{{name: "log0"}}, []*kind{&tallies}
	r.drawFeatures(from)
	r.writeLogs()
	return r
}

func (r *pipeline) drawFeatures(all []feature) {
	for _, f := range all {
		drawn := r.plan.draw(2) == 0 && (f.name != entities.name && f.name != journals.name || r.plan.draw(2) == 0)
		if f.name == continuousBackup.name { // it needs a local store, and would otherwise be rare
			drawn = r.journals
		}
		if drawn && !leftOut(f.name) || askedFor(f.name) {
			f.add(r)
			r.used(f.name)
		}
	}
	r.tracef("features: %s", strings.Join(slices.Sorted(maps.Keys(r.seen)), ", "))
}

func askedFor(name string) bool { return slices.Contains(strings.Split(*bedWith, ","), name) }

func leftOut(name string) bool { return slices.Contains(strings.Split(*bedSkip, ","), name) }

// used records that the schedule had a feature or an operation.
func (r *pipeline) used(name string) {
	if !r.failed() {
		r.seen[name] = true
	}
}

func (r *pipeline) stages() []*stage {
	if r.shopIsAlone {
		return []*stage{r.shop}
	}
	return slices.DeleteFunc([]*stage{r.first, r.second, r.shop}, func(s *stage) bool { return s == nil })
}

// change changes what the lock progress guards.
func (r *pipeline) change(how func()) {
	r.progress.Lock()
	defer r.progress.Unlock()
	how()
	close(r.changed)
	r.changed = make(chan struct{})
}

// when waits until a condition on what the lock progress guards holds; false if done is closed first.
func (r *pipeline) when(done <-chan struct{}, holds func() bool) bool {
	for {
		r.progress.Lock()
		held, changed := holds(), r.changed
		r.progress.Unlock()
		if held {
			return true
		}
		select {
		case <-changed:
		case <-done:
			return false
		}
	}
}

// advance lets the logs grow and some time pass, and perhaps begins a fault.
func (r *pipeline) advance() {
	more := 5 + r.plan.draw(20)
	if r.endsSoon {
		more *= 2
	}
	r.change(func() { r.released = min(r.released+more, 100) })
	r.plan.pause(r.over, 500*time.Millisecond)
	if r.plan.draw(2) == 0 {
		oneOf(r.plan, r.stages()...).fault()
	}
	r.plan.pause(r.over, 300*time.Millisecond)
}

// finish heals all faults, and waits until the sinks have everything: first what is due while the logs are open, and then the rest.
func (r *pipeline) finish() {
	r.heal()
	r.change(func() { r.released = 100 })
	r.mendFeed()
	r.freeCalls()
	r.awaitSinks("the sinks have what is due", r.watermark())
	r.change(func() { r.ending = true })
	r.awaitSinks("the sinks have everything", forever)
	for _, s := range r.stages() {
		r.attend("the sources have ended, and no message waits", func() bool { return s.ended() && s.delivered() && s.finished() })
	}
	for _, ending := range r.endings {
		ending()
	}
}

// awaitSinks waits until the sinks agree with a plain program up to a time.
func (r *pipeline) awaitSinks(what string, until int64) {
	r.awaitNoError(what, func() error { return r.compareSinks(until) })
}

// awaitNoError is [pipeline.attend] for a comparison, whose last error goes to the trace.
func (r *pipeline) awaitNoError(what string, compare func() error) {
	var wrong error
	r.attend(what, func() bool { wrong = compare(); return wrong == nil })
	if wrong != nil {
		r.tracef("WRONG: %v", wrong)
	}
}

// verify compares the sinks and the stores with a plain program, once all members have closed.
func (r *pipeline) verify() {
	r.checkDenials()
	if err := r.compareSinks(forever); err != nil {
		r.failf("%v", err)
	}
	for s, want := range r.expected() {
		if err := s.compareStates(want); err != nil {
			r.failf("the states of %s: %v", s.name, err)
		}
		s.checkLevel()
		r.count("rows", len(want.rows))
		r.count("late events", want.late)
	}
}
