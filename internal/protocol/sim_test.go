package protocol_test

import (
	"flag"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var (
	simSeeds = flag.Int("sim.seeds", 250, "schedules that the simulator runs")
	simFrom  = flag.Uint64("sim.from", 0, "seed of the first schedule")
	simSteps = flag.Int("sim.steps", 950, "steps of a schedule before its quiet end")
	simSeed  = flag.Int64("sim.seed", -1, "run this one schedule and print its trace")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(2000) // worlds are small and short-lived
	m.Run()
}

// runSeed runs one schedule and returns the violation that it found, if any.
func runSeed(seed uint64, m mutation, trace func(string)) (w *world, found violation) {
	w = newWorld(seed, m, trace)
	defer func() {
		switch x := recover().(type) {
		case nil:
		case violation:
			found = x
		default:
			panic(x)
		}
	}()
	w.run(*simSteps)
	return w, ""
}

// TestInvariantsHoldInEverySchedule checks I1 to I6, I8 and I9 over seeded schedules of one to three instances. They have
// crashes, pauses, two processes with one id, partitions, panics, lost, repeated and reordered messages, slow, failing and
// ambiguous requests, failing sinks, vnodes and sources that move, collections, compactions and pins. In a quiet end everything
// must be sealed and emitted. Then an idle system must write nothing, and a busy one must keep chains and records within their
// bounds.
func TestInvariantsHoldInEverySchedule(t *testing.T) {
	if *simSeed >= 0 {
		_, found := runSeed(uint64(*simSeed), noMutation, func(s string) { t.Log(s) })
		if found != "" {
			t.Fatal(found)
		}
		return
	}
	seeds := *simSeeds
	if raceEnabled || testing.Short() || !slowtest.Wanted() {
		seeds /= 5
	}
	var total tally
	inParallel(seeds, func(seed uint64) {
		w, found := runSeed(seed, noMutation, nil)
		if found != "" {
			t.Errorf("seed %d: %s\nreplay: go test ./internal/protocol -run %s -sim.seed %d -v", seed, found, t.Name(), seed)
		}
		total.add(w)
	})
	t.Log(total.report(seeds))
	if err := total.tooLittle(seeds); err != nil && seeds >= 5000 {
		t.Error(err)
	}
}

// The seeds of two rare schedules.
const (
	overtakenSeed = 17409
	leavingSeed   = 20820962402631
)

// In this rare schedule, a coordinator learns of the next term before it knows that its own has begun.
func TestTermEndsThatWasOvertakenBeforeItsOutcome(t *testing.T) {
	if _, found := runSeed(overtakenSeed, noMutation, nil); found != "" {
		t.Error(found)
	}
}

// In this rare schedule, the only member of a new version takes the term while it is leaving.
func TestLeavingMemberOfANewVersionReadsTheSentEvents(t *testing.T) {
	if _, found := runSeed(leavingSeed, noMutation, nil); found != "" {
		t.Error(found)
	}
}

// TestBrokenRulesAreCaught shows that the oracle works: it finds each mutation by the invariant that it breaks.
func TestBrokenRulesAreCaught(t *testing.T) {
	t.Parallel()
	if raceEnabled || testing.Short() {
		t.Skip("thousands of schedules, in one goroutine each: nothing for the race detector")
	}
	for _, m := range mutations {
		t.Run(string(m.mutation), func(t *testing.T) {
			caught := func(seed uint64) bool {
				_, found := runSeed(seed, m.mutation, nil)
				breaks := slices.ContainsFunc(m.breaks, func(invariant string) bool { return strings.HasPrefix(string(found), invariant) })
				if breaks {
					t.Logf("seed %d: %s", seed, found)
				}
				return breaks
			}
			if caught(m.seen) {
				return
			}
			tries := max(*simSeeds, 10_000)
			for seed := range uint64(tries) {
				if caught(seed) {
					return
				}
			}
			t.Errorf("%d schedules with %q: no violation of %v found", tries, m.mutation, m.breaks)
		})
	}
}

// Otherwise those mutations would be caught for a fault of their worlds.
func TestWorldsOfRelaysAndIdleLanesAreSoundWithoutAMutation(t *testing.T) {
	slowtest.Costly(t)
	for seed := range uint64(30) {
		if _, found := runSeed(seed, relaying, nil); found != "" {
			t.Errorf("seed %d: %s", seed, found)
		}
	}
}

// inParallel calls run for each seed below n.
func inParallel(n int, run func(seed uint64)) {
	var next atomic.Uint64
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for seed := next.Add(1) - 1; seed < uint64(n); seed = next.Add(1) - 1 {
				run(*simFrom + seed)
			}
		})
	}
	wg.Wait()
}

// TestSchedulesAreRepeatable checks that a seed determines a schedule: two runs leave the same trace.
func TestSchedulesAreRepeatable(t *testing.T) {
	slowtest.Costly(t)
	if testing.Short() {
		t.Skip("a hundred schedules, in one goroutine each")
	}
	t.Parallel()
	for seed := range uint64(50) {
		var traces [2][]string
		for i := range traces {
			runSeed(seed, noMutation, func(s string) { traces[i] = append(traces[i], s) })
		}
		if !slices.Equal(traces[0], traces[1]) {
			t.Fatalf("seed %d: two runs differ (%d and %d lines)", seed, len(traces[0]), len(traces[1]))
		}
	}
}
