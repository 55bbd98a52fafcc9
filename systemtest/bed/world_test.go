//go:build slow

package bed_test

import (
	"context"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

// patience is how long everything may take once all faults are healed.
const patience = 2 * time.Minute

// world is what all clusters of one schedule share.
type world struct {
	seed   uint64
	folder string          // is empty, and stands for the store of another app, which a hook replaces
	plan   *dice           // draws the clusters and their faults
	chance *dice           // draws everything else, in the order of the goroutines
	over   context.Context // ends when no process is started any more
	end    context.CancelFunc
	level  int     // the older format in which the stores begin; 0 for none
	erases bool    // all processes have the setting state.erase_after
	tabled *tabled // nil if all processes keep their states in memory

	mirrors *mirrors // nil if no process has one

	morePatience time.Duration // for a schedule whose work takes longer than [patience]

	callSlots int // PerMember of the shop's calls; 0 if they lack it

	trace
	counts

	mu       sync.Mutex // guards the fields below, and those of the clusters that say so
	healed   bool       // all faults are healed
	sinkBad  bool
	damaged  []string // keys of the objects that the schedule has damaged
	mends    []func() // end the faults that last
	clusters []*cluster
	stores   []*backend.Store
	denied   map[string]error // errors that said that a request never counts, by request
}

// run runs a schedule.
func (w *world) run(schedule func(*world)) {
	w.plan, w.chance = newDice(w.seed, 1), newDice(w.seed, 2)
	w.over, w.end = context.WithCancel(context.Background())
	schedule(w)
	w.end()
	defer w.mirrors.remove()
	w.count("virtual seconds", int(w.lasted()/time.Second))
	for _, s := range w.stores {
		_ = s.Close()
	}
	<-time.After(time.Minute) // lets the timers of ended instances, of the network and of the stores fire
}

func (w *world) draw(n int) int                                { return w.chance.draw(n) }
func (w *world) pause(ctx context.Context, most time.Duration) { w.chance.pause(ctx, most) }

// newObjects returns an empty store.
func (w *world) newObjects() backend.Objects {
	s, err := backend.InProcess().Open(context.Background())
	if err != nil {
		panic(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stores = append(w.stores, s)
	return s.Objects()
}

func (w *world) allClusters() []*cluster {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.clusters
}

// endLater ends a fault after a while, or when all faults are healed.
func (w *world) endLater(mend func()) {
	once := sync.OnceFunc(mend)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mends = append(w.mends, once)
	time.AfterFunc(10*time.Millisecond<<w.plan.draw(11), once)
}

// mend ends the faults that have begun.
func (w *world) mend() {
	w.tracef("MEND")
	w.mu.Lock()
	mends := w.mends
	w.mu.Unlock()
	for _, mend := range mends {
		mend()
	}
}

// heal ends all faults for good.
func (w *world) heal() {
	w.mu.Lock()
	w.healed = true
	w.mu.Unlock()
	w.mend()
	for _, c := range w.allClusters() {
		c.net.Disturb(time.Millisecond, 0)
	}
}

func (w *world) isHealed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.healed
}

// await waits until a condition holds, or the schedule has failed. It looks less often as time passes.
func (w *world) await(what string, holds func() bool) {
	w.awaitWithin(patience+w.morePatience, what, holds)
}

func (w *world) awaitWithin(limit time.Duration, what string, holds func() bool) {
	began := time.Now()
	for !w.failed() && !holds() {
		if <-time.After(10*time.Millisecond + time.Since(began)/16); time.Since(began) > limit {
			w.failf("waited %v in vain: %s", limit, what)
		}
	}
	w.most("slowest wait until "+what+", ms", int(time.Since(began)/time.Millisecond))
}

// failf records a violation, and with the first one how the members stand. The schedule goes on, so
// that all processes end.
func (w *world) failf(format string, args ...any) {
	if !w.failed() {
		for _, c := range w.allClusters() {
			for _, p := range c.opened() {
				w.tracef("%s: %+v", p.name, p.instance().Status())
			}
		}
	}
	w.trace.failf(format, args...)
}
