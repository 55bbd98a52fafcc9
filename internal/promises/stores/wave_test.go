//go:build slow

package stores_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedWaveContinues covers the stages of a transaction that last only for an epoch, with their messages in
// flight. A market gets the same deals again in each epoch, so one record has each deal in all of its stages.
//
// The model is [plainWave]: each deal books all of its legs once, or none.
func TestReleasedWaveContinues(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name:  "wave",
		Since: "v0.9.0",
		Write: func(t *testing.T, dir string) {
			synctest.Test(t, func(t *testing.T) { writeWave(t, dir) })
		},
		Continue: func(t *testing.T, dir, _ string) {
			for _, from := range []origin{fromCrash, fromBackup} {
				from.resume(t, "memory", dir, func(t *testing.T, store string) { continueWave(t, dir, store) })
			}
		},
	}.Run(t)
}

const (
	// waveLegs is the length of [longDeal]. Each leg takes two epochs, and in each of these the deals begin again.
	waveLegs = 8
	waveRows = 2 * waveLegs
)

// longDeal has a caller. The crash follows the record in which its root has decided. Its legs take their time, so
// that the drafts of the first rows keep others waiting for over ten seconds.
func longDeal() deal {
	long := dealOf("long")
	for n := range waveLegs {
		long.Legs = append(long.Legs, leg{To: fmt.Sprint("long ", n), Twist: dawdles})
	}
	return long
}

// rowOfDeals returns those that begin after some hops. They share no bench with other rows, except the held one.
func rowOfDeals(hops int) []deal {
	in := func(name string) string { return fmt.Sprint(name, " ", hops) }
	return []deal{
		dealOf(in("commits"), leg{To: in("a")}, leg{To: in("b"), Next: in("c")}),
		dealOf(in("refused"), leg{To: in("d")}, leg{To: in("e"), Next: in("f"), Twist: refuses}),
		dealOf(in("cracks"), leg{To: in("g")}, leg{To: in("h"), Twist: cracks}),

		// The root retreats from one branch after a fault in the other.
		{Name: in("branches"), AtOnce: true, Legs: []leg{
			{To: in("j"), Twist: cracks}, {To: in("k"), Next: "held for bolt"},
		}},

		// A cycle, which one of them loses.
		dealOf(in("east"), leg{To: in("left")}, leg{To: in("right")}),
		dealOf(in("west"), leg{To: in("right")}, leg{To: in("left")}),

		// The first steps back for the second.
		dealOf(in("stalls"), leg{To: in("narrow")}, leg{To: "held for bolt"}),
		dealOf(in("presses"), leg{To: in("i")}, leg{To: in("narrow")}),
	}
}

// plainWave returns the lines of each bench in no order, and the calls.
func plainWave() (lines map[string][]string, calls []string) {
	lines = map[string][]string{"held for bolt": {"bought BOLT"}}
	calls = []string{"bolt"}
	book := func(name, bench string) {
		lines[bench] = append(lines[bench], "booked "+name)
		calls = append(calls, remitted(name, bench))
	}
	commit := func(d deal) {
		lines[deskOf(d.Name)] = []string{"closed " + d.Name}
		for _, l := range d.Legs {
			book(d.Name, l.To)
			if l.Next != "" {
				book(via(d.Name, l.To), l.Next)
			}
		}
	}

	commit(longDeal())
	for hops := 1; hops <= waveRows; hops++ {
		for _, d := range rowOfDeals(hops) {
			heard := `got "", halted: true`
			if !slices.ContainsFunc(d.Legs, func(l leg) bool { return l.Twist == refuses }) {
				commit(d)
				heard = fmt.Sprintf("got %q, halted: false", "closed "+d.Name)
			}
			lines["hop 0 of "+d.Name] = []string{heard}
		}
	}
	return lines, calls
}

// crashingAtDecision is a store that crashes after the first record in which [longDeal] has committed.
type crashingAtDecision struct{ crashing }

func (c crashingAtDecision) Create(ctx context.Context, key string, data []byte) error {
	if err := c.crashing.Create(ctx, key, data); err != nil {
		return err
	}
	_, newest, err := ledger.OpenReader(ctx, c.Objects)
	if err != nil {
		return nil //nolint:nilerr // the store has no record yet
	}
	scanner := scan.Scanner{Objects: c.Objects, Key: entity.Key[Bench](deskOf("long"))}
	return scanner.Scan(ctx, newest, func(x *pending.Item) error {
		if x.Role() == pending.AsCommitted {
			c.crashed.Store(true)
		}
		return nil
	})
}

func askingLongDeal() errand { return dealing("long", longDeal().Legs...) }

func writeWave(t *testing.T, dir string) {
	var crashed atomic.Bool
	ctx := storehook.With(t.Context(), func(o backend.Objects) backend.Objects {
		return crashingAtDecision{crashing{o, &crashed}}
	})
	passUntil(secondVersion)
	outside := newSupplier(t)
	m := openMarket(ctx, t, inMemory.config(t, filepath.Join(dir, "store")), outside)
	m.begin([]errand{holding("bolt")})

	sender, err := m.in.Producer(ctx, "wave")
	must(t, err)
	var launches []entity.Event
	for hops := 1; hops <= waveRows; hops++ {
		for _, d := range rowOfDeals(hops) {
			launches = append(launches, entity.Telling("launcher", launch{Deal: d, Hops: hops, AsStep: true}))
		}
	}
	_, err = sender.SendBatch(ctx, launches)
	must(t, err)
	m.begin([]errand{askingLongDeal()})
	pass((waveLegs + 1) * dawdling)
	releasetest.Crash(m.in)
	outside.save(dir)
	backUp(t, dir)

	wantEachStage(t, fromCrash.copy(t, dir))
	wantEachStage(t, fromBackup.copy(t, dir))
}

// wantEachStage checks that a store has each brief role, retreats, and messages in flight.
func wantEachStage(t *testing.T, store string) {
	retreats := func(why pending.Retreat) itemTest {
		return func(x *pending.Item) bool { return x.Wait().Retreat == why }
	}
	all := pendingIn(t, store)
	for stage, is := range map[string]itemTest{
		"a root that has decided for a caller": func(x *pending.Item) bool {
			return x.Role() == pending.AsCommitted && x.Wait().Claim != ""
		},
		"a root that has decided for a step": func(x *pending.Item) bool {
			return x.Role() == pending.AsCommitted && x.Head.Step != 0
		},
		"a draft of the long deal": func(x *pending.Item) bool {
			return x.Role() == pending.AsDraft && x.Key == "Bench/long 0"
		},
		"a landing":                          hasRole(pending.AsLanding),
		"a reservation":                      hasRole(pending.AsReserving),
		"a vacancy":                          hasRole(pending.AsVacancy),
		"a root that retreats after a fault": retreats(pending.Faulted),
		"a participant that is withdrawn":    retreats(pending.Stopped),
		"a branch":                           hasFlag(pending.Branches),
		"the loser of a cycle": func(x *pending.Item) bool {
			try := x.Transaction()
			return try.Number > try.Faults+try.Stalls
		},
		"a root after its fault": func(x *pending.Item) bool { return x.Transaction().Faults > 0 },
	} {
		if !slices.ContainsFunc(all, is) {
			t.Errorf("none of %d items is %s", len(all), stage)
		}
	}
	if sent := verifiedStore(t, store).Sent.Count; sent < waveRows {
		t.Errorf("%d messages are in flight, want at least %d", sent, waveRows)
	}
}

func continueWave(t *testing.T, dir, store string) {
	m := openMarket(t.Context(), t, inMemory.config(t, store), loadSupplier(t, dir))
	pass(2 * time.Minute)

	got := m.benches()
	for hops := 1; hops <= waveRows; hops++ {
		if left, right := got[fmt.Sprint("left ", hops)], got[fmt.Sprint("right ", hops)]; left != right {
			t.Errorf("the deals of a cycle have no serial order: %q, but %q", left, right)
		}
	}
	for id, text := range got {
		got[id] = inAnyOrder(strings.Split(text, "; "))
	}
	lines, calls := plainWave()
	want := map[string]string{}
	for id := range lines {
		want[id] = inAnyOrder(lines[id])
	}
	wantSame(t, "the wave", got, want)

	long := askingLongDeal()
	if reply, err := m.ask(long); reply != long.reply || err != nil {
		t.Errorf("the repeated deal: got %q and the error %v, want %q", reply, err, long.reply)
	}
	if got := m.benches()["long 0"]; got != "booked long" {
		t.Errorf("after the repeated deal, its first bench has %q", got)
	}
	m.outside.wantOpen()
	m.outside.wantDelivered(calls)
	must(t, m.in.Close(t.Context()))
	if all := pendingIn(t, store); len(all) > 0 {
		t.Errorf("%d items are still pending", len(all))
	}
}

func inAnyOrder(lines []string) string { return strings.Join(sortedText(lines), "; ") }
