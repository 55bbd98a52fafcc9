//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// TestCarelessCommandsEndAsIfRunOnce generates methods as users write them: with loops, maps, ignored
// errors, defer, goroutines, clocks, settings, and sizes around the limits. They come from each sort of
// sender, and meet aborts, crashes, outages, restores and rollouts. Each must end, with the commits and
// the effects that a model has which runs the method once (I26). Beside these, guests wait for a state in
// several parts, and meet signals, deadlines, deletions and orders (I29). And agents run ventures, whose steps
// have an Undo (I31).
//
// Odd seeds run on one disk, and even ones on three members. The flag -bed.without also takes habits,
// "guests" and "ventures".
//
//	careless_programs_test.go   the methods          careless_app_test.go     the entities and the bank
//	careless_model_test.go      the model            careless_audit_test.go   the end
//	careless_lobby_test.go      the waiters          careless_guests_test.go  what they meet, and their end
//	careless_ventures_test.go   methods with Undo    careless_office_test.go  what they meet, and their end
func TestCarelessCommandsEndAsIfRunOnce(t *testing.T) {
	total := campaign(t, runBazaar)
	if total.all["schedules"] < 200 {
		return
	}
	for _, name := range []string{
		"cycles", "bugs", "changed settings", "missions that an abort has changed", "missions at a limit",
		"missions of a saga", "crashes", "outages", "restores", "deploys", "long queues",
		"guests: served", "guests: cleaned", "guests: deleted", "guests: waits that time out", "guests: excursions",
		"guests: races that both sides win", "late reports", "orders", "rescales", "pause-calls",
		"deploys taken back", "guests: " + patchedReply,
		"ventures: done", "ventures: refused", "ventures: aborted", "ventures: in doubt", "ventures: tours undone",
		"ventures: tours retried", "ventures: losers taken back", "ventures: voids", "ventures: dates",
	} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

// bazaar is a schedule of careless commands.
type bazaar struct {
	*stage
	log      *fairLog
	follows  bool // the app sets FollowSources
	restores bool // the store goes back, so all missions follow from the log, and end in one way
	missions map[string]*posting
	party    *party
	office   *office
	swaps    int
	memos    int // that the log has after each swap, and that a swap sends

	firsts   sync.Map // by name: when a trouble has begun
	remitted sync.Map // by id: the name of a call
	origins  sync.Map // by runner: of its rejected command
	callers  sync.WaitGroup
}

// posting is a mission with its sender.
type posting struct {
	mission
	way     string
	aborter string // "caller", "timer", or empty
	answer  atomic.Pointer[sheaf.Outcome[string]]
}

const bazaarOutage = 3 * time.Minute

func runBazaar(w *world) {
	z := newBazaar(w)
	z.startMembers()
	z.log.add(entity.Telling("first", hire{}))
	z.awaitEpoch()
	if z.restores {
		z.backUp()
	}
	for _, name := range slices.Sorted(maps.Keys(z.missions)) {
		z.post(z.missions[name])
	}
	z.addSwaps()
	z.party.begin()
	z.office.begin()
	for range z.plan.draw(4) {
		z.plan.pause(z.over, oneOf(z.plan, 300*time.Millisecond, 2*time.Second))
		z.operate()
		z.party.disturb()
	}
	if z.restores && !z.failed() {
		z.plan.pause(z.over, 3*time.Second)
		z.returnToBackup()
	}

	z.heal()
	z.audit()
	z.end()
	z.stopAll((*process).crash)
	z.callers.Wait()
	z.running.Wait()
	z.visitors.Wait()
}

func newBazaar(w *world) *bazaar {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("bazaar", 3)
	if w.seed%2 == 1 {
		journals.add(r)
	}
	if w.plan.draw(8) == 0 {
		tables.add(r)
	}
	z := &bazaar{stage: r.first, log: &fairLog{r: r}, missions: map[string]*posting{}}
	z.follows = w.plan.draw(8) == 0
	z.restores = w.plan.draw(5) == 0
	z.vnodes = 3
	z.loss = 0
	z.base.RecordsPerSecond = 0
	z.program = func(p *process) program {
		z.mu.Lock()
		defer z.mu.Unlock()
		return &booth{job: &job{stage: z.stage, p: p, settings: z.settings[p.id]}, z: z}
	}
	for i := range 6 {
		x := z.drawMission(fmt.Sprint("e", i))
		z.missions[x.Name] = x
		z.tracef("MISSION by %s, aborted by %q: %+v", x.way, x.aborter, x.mission)
	}
	z.party = newParty(z)
	z.office = newOffice(z)
	return z
}

func (z *bazaar) drawMission(name string) *posting {
	d := z.plan
	x := &posting{mission: mission{Name: name, Zoned: d.draw(4) == 0, Wordy: d.draw(8) == 0}}
	x.way = oneOf(d, "log", "log", "entity", "timer", "step")
	sorts := slices.Concat(plainHabits, rashHabits)
	switch n := d.draw(32); {
	case z.restores:
		sorts = slices.DeleteFunc(sorts, func(sort string) bool { return sort == "setting" })
	case n == 0:
		x.way = "saga"
		sorts = slices.Clone(plainHabits)
	case n < 10:
		x.way = "caller"
	}
	sorts = slices.DeleteFunc(sorts, leftOut)
	for range 1 + d.draw(4) {
		h := habit{Sort: oneOf(d, sorts...), N: 2 + d.draw(4), Ignores: d.draw(2) == 0, HasUndo: d.draw(2) == 0}
		x.Habits = append(x.Habits, h)
	}

	insert := func(h habit) { x.Habits = slices.Insert(x.Habits, d.draw(len(x.Habits)+1), h) }
	switch n := d.draw(120); {
	case x.way == "saga":
		z.count("missions of a saga", 1)
		insert(habit{Sort: "shut"})
	case n == 0:
		z.count("missions at a limit", 1)
		insert(habit{Sort: "all or none", N: oneOf(d, 600, 999, 1000, 1001, 2001), Ignores: d.draw(2) == 0})
	case n < 40 && !z.restores:
		x.aborter = "caller"
		if x.way == "log" {
			x.aborter = "timer"
		}
		if d.draw(2) == 0 {
			insert(habit{Sort: "retry", Ignores: d.draw(2) == 0})

			// With FollowSources, all timers wait for the short sleeps of a command from a source (I14). So no
			// timer can stop one that sleeps again and again.
			if z.follows {
				x.aborter = "caller"
			}
		}
	}
	return x
}

// isPunctual reports whether a mission runs as soon as each of its sleeps is over.
func (z *bazaar) isPunctual(name string) bool {
	delays := func(h habit) bool { return !slices.Contains(plainHabits, h.Sort) }
	return !slices.ContainsFunc(z.missions[name].Habits, delays)
}

// post gives a mission to its runner, and sees to its abort.
func (z *bazaar) post(x *posting) {
	var first hire
	deadline := time.Duration(1+z.plan.draw(oneOf(z.plan, 300, 2000))) * time.Millisecond
	if x.aborter == "timer" {
		first.Deadline = deadline
	}
	switch hired := entity.Telling(x.Name, first); x.way {
	case "log":
		z.log.add(hired, entity.Telling(x.Name, x.mission), entity.Telling(x.Name, payOff{}))
	case "saga":
		z.log.add(entity.Telling(x.Name, saga.Start[Recall]{Input: Recall{Mission: x.mission}}))
	case "caller":
		z.keepAsking(0, func(ctx context.Context, in *entity.Instance[bazaarKinds]) bool {
			trace, err := entity.AskOnce(ctx, in, sheaf.Once{ID: x.Name, Keep: time.Hour}, x.Name, x.mission)
			_, refused := errors.AsType[*sheaf.RefusedError](err)
			if err == nil || refused && !errors.Is(err, sheaf.ErrMayCount) || errors.Is(err, sheaf.ErrAnswerType) {
				x.answer.Store(&sheaf.Outcome[string]{Answer: trace, Err: err})
			}
			return x.answer.Load() != nil
		})
	default:
		z.log.add(hired, entity.Telling("for "+x.Name, handOn{x.way, x.mission}))
	}
	if x.aborter == "caller" {
		z.keepAsking(deadline, func(ctx context.Context, in *entity.Instance[bazaarKinds]) bool {
			aborted, _ := entity.Ask(ctx, in, x.Name, callOff{})
			return aborted
		})
	}
}

// keepAsking starts a caller, which tries any member until it is content.
func (z *bazaar) keepAsking(after time.Duration, try func(context.Context, *entity.Instance[bazaarKinds]) bool) {
	z.callers.Go(func() {
		<-time.After(after)
		began := time.Now()
		for content := false; !content && z.over.Err() == nil; z.pause(z.over, time.Second/2+time.Since(began)/8) {
			if all := z.opened(); len(all) > 0 {
				ctx, cancel := context.WithTimeout(z.over, 10*time.Second)
				content = try(ctx, oneOf(z.chance, all...).program.(*booth).runners)
				cancel()
			}
		}
	})
}

// addSwaps adds a backlog whose commands wait for each other.
func (z *bazaar) addSwaps() {
	z.swaps = oneOf(z.plan, 0, 0, 4, 16)
	z.memos = oneOf(z.plan, 0, 3, 40)
	if z.swaps*z.memos > 100 {
		z.count("long queues", 1)
	}
	for n := range z.swaps {
		from := z.plan.draw(3)
		to := (from + 1 + z.plan.draw(2)) % 3
		z.log.add(entity.Telling(fmt.Sprint("s", from), swap{n, fmt.Sprint("s", to), ""}))
		for i := range z.memos {
			z.log.add(entity.Telling(fmt.Sprint("s", from), swapMemo{"log", n, i + 1}))
		}
	}
}

func (z *bazaar) operate() {
	switch z.plan.draw(6) {
	case 0:
		z.count("outages", 1)
		z.tracef("OUTAGE")
		z.stopAll((*process).crash)
		<-time.After(bazaarOutage)
		z.startAll()
	case 1:
		z.count("deploys", 1)
		z.tracef("OPERATION deploy version %d", z.version()+1)
		z.rollOut(func(own *settings) { own.version++ })
	case 2:
		z.fault()
	default:
		z.count("crashes", 1)
		if p := z.processOf(oneOf(z.plan, z.members...)); p != nil {
			z.tracef("CRASH %s", p.name)
			p.crash()
		}
	}
}

func (z *bazaar) returnToBackup() {
	z.count("restores", 1)
	z.tracef("BACK to the backup")
	z.stop()
	if done := z.restore(z.points[0], true); !z.failed() {
		z.returns.Add(1)
		z.resume(done)
		z.resumeCalls()
	}
}
