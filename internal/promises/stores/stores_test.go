//go:build slow

package stores_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// releases lists the folders of testdata, so that a missing one fails.
var releases = append([]string{"v0.1.0"}, releasetest.Releases()...)

func TestReleasedStoresOpenWhole(t *testing.T) {
	t.Parallel()
	for _, release := range releases {
		for _, s := range shapes {
			t.Run(release+"/"+string(s), func(t *testing.T) {
				releasetest.MarkOlder(t, release)
				dir := releasetest.Copy(t, releasetest.Archive(release, string(s)))
				synctest.Test(t, func(t *testing.T) { opensWhole(t, s, dir) })
			})
		}
	}
}

// TestWaitingMessagesOfAReleaseAreParked: the sinks are still down when this release first opens the store.
func TestWaitingMessagesOfAReleaseAreParked(t *testing.T) {
	t.Parallel()
	slowtest.Costly(t)
	for _, release := range releases {
		s := shapes[0]
		dir := releasetest.Copy(t, releasetest.Archive(release, string(s)))
		synctest.Test(t, func(t *testing.T) {
			pass(time.Until(due)) // the wake-ups add new messages to the old ones
			var to sinks
			text, err := os.ReadFile(filepath.Join(dir, "sinks.json"))
			must(t, err)
			must(t, json.Unmarshal(text, &to))
			for _, down := range []bool{true, false} {
				to.Notices.down.Store(down)
				to.Totals.down.Store(down)
				in, kill := s.open(t.Context(), t, dir, &to)
				_, err = in.Attach(t.Context(), "opening", &opening{}) // or timers wait ten seconds for it
				must(t, err)
				pass(5 * time.Second)
				kill()
				if got := verifiedStore(t, filepath.Join(dir, "store")).Parcels; down && len(got) != 2 {
					t.Errorf("got the parcels %v, want one for each output", got)
				}
			}
			want := modelAfter(lastSealed)
			want.wake()
			wantMessages(t, "once the sinks are back", &to, want)
		})
	}
}

// TestNewStoresOpenWhole keeps the writer ready for the next release.
func TestNewStoresOpenWhole(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	for _, s := range shapes {
		t.Run(string(s), func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) { write(t, s, dir) })
			releasetest.Record(t, string(s), dir)
			synctest.Test(t, func(t *testing.T) { opensWhole(t, s, dir) })
		})
	}
}

// opensWhole opens what write left in dir, finishes the script, and opens the store once more.
func opensWhole(t *testing.T, s shape, dir string) {
	pass(time.Until(reopened))
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	var to sinks
	text, err := os.ReadFile(filepath.Join(dir, "sinks.json"))
	must(t, err)
	must(t, json.Unmarshal(text, &to))
	wantMessages(t, "before the start", &to, modelAfter(lastTaken))
	wantCrashed(t, s, dir)
	rose := rises(t, filepath.Join(dir, "store"))

	in, kill := s.open(ctx, t, dir, &to)
	wantStates(t, "after the start", in.Scan(ctx), modelAfter(lastSealed))
	wantPins(ctx, t, in, rose)
	_, err = in.Attach(ctx, "opening", &opening{}) // it has ended, so nothing counts again
	must(t, err)
	_, err = in.Producer(ctx, "till")
	must(t, err)
	orders, err := in.Resumable(ctx, "orders")
	must(t, err)
	if got, want := orders.Sealed(), firstOf(lastSealed)+uint64(len(round(lastSealed)))-1; got != want {
		t.Errorf("sealed position of the resumable producer: got %d, want %d", got, want)
	}
	for _, r := range []int{lastSealed, lastSealed + 1} { // the first counts already
		must(t, orders.SendBatch(ctx, firstOf(r), round(r)))
	}
	must(t, orders.Flush(ctx))

	want := modelAfter(lastSealed + 1)
	pass(time.Until(due) - time.Second)
	wantStates(t, "before the wake-ups", in.Scan(ctx), want)
	wantMessages(t, "before the wake-ups", &to, want)
	pass(10 * time.Second)
	want.wake()
	wantStates(t, "after the wake-ups", in.Scan(ctx), want)
	kill()

	verifiedStore(t, filepath.Join(dir, "store"))
	in, _ = s.open(ctx, t, dir, &to)
	pass(10 * time.Second)
	wantStates(t, "after the second start", in.Scan(ctx), want)
	wantMessages(t, "after the second start", &to, want)
	wantPins(ctx, t, in, rose)
}

// wantCrashed checks that a store has the things that the test is about.
func wantCrashed(t *testing.T, s shape, dir string) {
	t.Helper()
	rec, m := verifiedStore(t, filepath.Join(dir, "store")), modelAfter(lastSealed)
	unsealed, err := filepath.Glob(filepath.Join(dir, "store", "segment", fmt.Sprintf("%020d", rec.Epoch+1), "*"))
	must(t, err)
	owners := slices.Compact(slices.Sorted(slices.Values(rec.Assignment.Owners)))
	for what, has := range map[string]bool{
		"segments without a record, or in an old one": len(unsealed) > 0 || rec.Segments[0].Host != 0 && rec.Segments[0].Host < rec.Seq,
		"a chain of segments":                         rec.LongestChain() > 1,
		"a pin below the floor":                       slices.ContainsFunc(rec.Pins, func(p backend.Pin) bool { return p.Seq < rec.Floor.Seq }),
		"vnodes of every member":                      len(owners) == len(s.configs(dir)),
		"deleted keys":                                len(m.states) < accounts,
		"wake-ups":                                    len(m.wakes) > 0,
	} {
		if !has {
			t.Errorf("the store lacks %s", what)
		}
	}
}

func wantStates(t *testing.T, when string, scan *sheaf.Scan[string, account], want *model) {
	t.Helper()
	got := maps.Collect(scan.All())
	must(t, scan.Err())
	if !maps.Equal(got, want.states) {
		t.Errorf("states %s:\ngot  %v\nwant %v", when, got, want.states)
	}
}

// wantPins checks those of the script. A store that has risen also has its last old epoch as a savepoint.
func wantPins(ctx context.Context, t *testing.T, in *instance, rose bool) {
	t.Helper()
	pins, err := in.Pins(ctx)
	must(t, err)
	if rose {
		if len(pins) == 0 || pins[0].Name != savepointOfTheRise() {
			t.Fatalf("pins: got %v, want %s first", pins, savepointOfTheRise())
		}
		wantStates(t, "of the savepoint", in.At(ctx, pins[0].Epoch), modelAfter(lastSealed))
		pins = pins[1:]
	}
	if len(pins) != 2 || pins[0].Name != "early" || pins[1].Name != "late" {
		t.Fatalf("pins: got %v, want early and late", pins)
	}
	wantStates(t, "of the early pin", in.At(ctx, pins[0].Epoch), modelAfter(earlyPin))
	wantStates(t, "of the late pin", in.At(ctx, pins[1].Epoch), modelAfter(latePin))
}

// wantMessages checks that the sinks have each notice once, in the order of its key, and the total of each round in order.
func wantMessages(t *testing.T, when string, to *sinks, want *model) {
	t.Helper()
	got := map[string][]account{}
	for _, n := range to.Notices.all() {
		got[n.Account] = append(got[n.Account], n.State)
	}
	if !maps.EqualFunc(got, want.notices, slices.Equal) {
		t.Errorf("notices %s:\ngot  %v\nwant %v", when, got, want.notices)
	}
	missing := want.totals
	for _, total := range to.Totals.all() { // a round may take several epochs
		if len(missing) > 0 && total == missing[0] {
			missing = missing[1:]
		}
	}
	if len(missing) > 0 {
		t.Errorf("totals %s: got %v, want also %v", when, to.Totals.all(), missing)
	}
}
