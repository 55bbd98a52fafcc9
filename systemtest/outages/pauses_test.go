//go:build slow

package outages_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	full     = flag.Bool("full", false, "TestPauses measures all sizes, with several trials for each cell")
	trials   = flag.Int("pauses.trials", 0, "trials for each cell; default 1, with -full 10, or 3 at 300 MB")
	only     = flag.String("pauses.only", "", "measure only the rows whose names have this")
	timeline = flag.Bool("pauses.timeline", false, "print what the members did in each trial that misses its bound")
)

// row is a kind of trouble, and the longest that a caller may wait for it.
type row struct {
	name            string
	fault           fault
	coordinator     bool
	byDefault, both time.Duration
	lasting         bool // the bounds are those of the time until answers are quick again
}

func rows() []row {
	const s = time.Second
	return []row{
		{"a member is killed", killed, false, s, s / 2, false},
		{"the coordinator is killed", killed, true, s, s / 2, false},
		{"a member is frozen", frozen, false, 3 * s, s, false},
		{"the coordinator is frozen", frozen, true, 3 * s, s, false},
		{"a member has lost the store", withLargeChanges(withoutStore), false, 3 * s, 3 * s / 2, false},
		{"the coordinator has lost the store", withoutStore, true, 3 * s, 3 * s / 2, false},
		{"a member stutters", stuttering, false, 20 * s, 20 * s, true},
		{"the coordinator stutters", stuttering, true, 20 * s, 20 * s, true},
		{"the coordinator's store is slow", slowStore, true, 20 * s, 20 * s, true},
	}
}

// withLargeChanges makes every member store a segment once the fault has begun. Small changes travel in
// the record, so a member without the store would otherwise do no harm.
func withLargeChanges(begin fault) fault {
	return func(c *cluster, m *member) func() {
		heal := begin(c, m)
		c.load(c.without(m)[0], 25*c.members)
		return heal
	}
}

// TestPauses measures the longest wait of any caller while one member of a cluster is in trouble.
// Callers send 100 commands a second with idempotency keys through the other members, to keys on all
// members, and repeat a command whose answer is lost. Each answered command must count once. The cluster
// runs in virtual time, where a request to the store takes 20 ms and computing takes no time.
//
// A frozen member neither sends nor receives, and its connections stay open. A member that has lost the
// store gets no response to its requests. A member that stutters is frozen for 0.9 s of each second. A slow
// store takes 1.5 s for each request of the coordinator alone. For these last two faults, the figure is the
// time until all answers take less than 0.2 s again.
//
//   - default: the median and the worst of ten trials (three at 300 MB), in seconds, with no setting.
//   - both: the same with cluster.standby and cluster.quick_suspicion.
func TestPauses(t *testing.T) {
	sizes := []shape{{members: 3, megabytes: 10}}
	if *full {
		sizes = append(sizes, shape{members: 8, megabytes: 10})
		sizes = append(sizes, shape{members: 3, megabytes: 300}, shape{members: 8, megabytes: 300})
	}
	var clusters []figures
	t.Cleanup(func() { printByRow(clusters) })
	for _, size := range sizes {
		for _, both := range []bool{false, true} {
			size := shape{members: size.members, megabytes: size.megabytes, both: both}
			measured := figures{}
			clusters = append(clusters, measured)
			t.Run(fmt.Sprintf("%d,%dMB,%t", size.members, size.megabytes, size.both), func(t *testing.T) {
				t.Parallel()
				run(t, size, func(c *cluster) { c.measureRows(trialsAt(size), measured) })
			})
		}
	}
}

func trialsAt(size shape) int {
	switch {
	case *trials > 0:
		return *trials
	case !*full:
		return 1
	case size.megabytes >= 300:
		return 3 // each takes long, since it moves so much state
	default:
		return 10
	}
}

// figures has the lines that one cluster adds to the report, by the name of their row.
type figures map[string]string

// printByRow prints the lines in the order of the table, although the clusters run in parallel.
func printByRow(clusters []figures) {
	for _, r := range rows() {
		for _, measured := range clusters {
			fmt.Print(measured[r.name])
		}
	}
}

func (c *cluster) measureRows(trials int, into figures) {
	for _, r := range rows() {
		if !strings.Contains(r.name, *only) {
			continue
		}
		bound, settings := r.byDefault, "default"
		if c.both {
			bound, settings = r.both, "both"
		}
		var waits []time.Duration
		for range trials {
			waits = append(waits, c.trial(r, bound))
		}
		slices.Sort(waits)
		name := fmt.Sprintf("%s, %d members, %d MB", r.name, c.members, c.megabytes)
		into[r.name] = fmt.Sprintf("BenchmarkPauses/%s %d %.2f %s-median-s %.2f %s-worst-s\n",
			strings.ReplaceAll(name, " ", "_"), trials,
			waits[trials/2].Seconds(), settings, waits[trials-1].Seconds(), settings)
		if waits[trials-1] > bound && !*full { // a report shows a miss too
			c.t.Errorf("%s: got %v, want at most %v", name, waits, bound)
		}
	}
}

func (c *cluster) trial(r row, bound time.Duration) (wait time.Duration) {
	victim := c.pick(r.coordinator)
	well := c.without(victim)
	sleep(time.Duration(c.random.IntN(1000)) * time.Millisecond) // so that the fault meets all timers in any phase
	stop := c.callers(100, well)
	sleep(time.Second)

	began := time.Now()
	heal := r.fault(c, victim)

	for calm := 0; calm < calmLooks && time.Since(began) < 2*bound; sleep(100 * time.Millisecond) {
		calm++
		if slices.ContainsFunc(well, func(m *member) bool { return m.counts(victim) }) || r.lasting && !c.names(victim) {
			calm = 0
		}
	}
	all := stop()
	sleep(3*time.Second - time.Since(began)) // a shorter silence would count as a false suspicion
	if wait = all.longest(); r.lasting {
		wait = all.slowUntil(began)
	}
	if wait > bound && *timeline {
		c.printTimelines(well, began, wait)
	}
	heal()

	// A member that was slow would return later each time.
	if r.lasting {
		restart := killed(c, victim)
		restart()
	}
	c.awaitBalance()
	return wait
}

// names reports whether a member has found its own fault. One that is only suspected soon returns.
func (c *cluster) names(m *member) bool {
	return strings.Contains(c.warnings(c.without(m)[0]), "instance "+m.id+" is slower") ||
		strings.Contains(c.warnings(c.without(m)[0]), "instance "+m.id+" cannot use the store")
}

// calmLooks is for how many tenths of a second callers go on once the victim is left out.
const calmLooks = 4

func (c *cluster) printTimelines(of []*member, began time.Time, wait time.Duration) {
	fmt.Println("a wait of", wait)
	for _, m := range of[:2] {
		for _, e := range m.Timeline() {
			if at := e.At.Sub(began); at >= 0 && at < wait+time.Second {
				fmt.Printf("  %s %5.2f %v\n", m.id, at.Seconds(), e)
			}
		}
	}
}
