//go:build slow

package lab_test

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var labMembers = flag.String("lab.members", "", "sizes of the clusters in the table, with commas between them")

// mostBusy is the largest cluster whose members all read a source: each costs real time by its events.
const mostBusy = 16

func TestTable(t *testing.T) {
	if *labMembers == "" {
		t.Skip("the flag -lab.members asks for the table")
	}
	table := "| Members | Answer | 99 % | Four hops | Answer beside sources | Epochs/s | Store requests/s " +
		"| Coordinator sends | Frames/epoch | Processor/epoch |\n" + strings.Repeat("|---", 10) + "|\n"
	for size := range strings.SplitSeq(*labMembers, ",") {
		members, err := strconv.Atoi(size)
		must(t, err)
		table += row(t, members)
	}
	t.Log("\n" + table)
}

func row(t *testing.T, members int) string {
	t.Helper()
	var c cost
	var h hops
	beside := ""
	synctest.Test(t, func(t *testing.T) { c = measureCost(t, members, 6*time.Second) })
	synctest.Test(t, func(t *testing.T) { h = measureHops(t, members) })
	if members <= mostBusy {
		synctest.Test(t, func(t *testing.T) {
			b := measureBusy(t, members, 6*time.Second)
			// If eight dealers take each other's queues for a slow network, it rises to 700 ms.
			if members <= 8 && (b.median > 250*time.Millisecond || b.pace < 0.9) {
				t.Errorf("got %v at %.2f of the pace, want at most 250ms at 0.9", b.median, b.pace)
			}
			beside = fmt.Sprintf("%d ms, at %.0f %% of their pace", b.median.Milliseconds(), 100*b.pace)
		})
	}
	return fmt.Sprintf("| %d | %d ms | %d ms | %d ms | %s | %.0f | %.0f | %.1f MB/s | %.0f | %d ms |\n",
		members, c.median.Milliseconds(), c.slow.Milliseconds(), h.median.Milliseconds(), beside,
		c.epochs, c.requests, c.fromLead/1e6, c.frames, c.processor.Milliseconds())
}

// Without relays, each of the five turns would wait for the store.
func TestOneRecordSealsFourHops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := measureHops(t, 3); got.median > 50*time.Millisecond || got.relays == 0 {
			t.Errorf("got %v with %d relays, want at most 50ms", got.median, got.relays)
		}
	})
}

// A table with a foreign key needs the row of the sender before that of the receiver.
func TestSinkGetsTheMessagesOfAChainInItsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hops = 6
		got := make(chan uint64, hops+1)
		c := start(t, 3, func(int) sheaf.App[string, event, int] {
			app := counting(func(left uint64) { got <- left })
			app.Update = func(t *sheaf.Turn, turns *int, e event) error {
				ends.Emit(t, uint64(e.Hops))
				apply(t, turns, e)
				return nil
			}
			return app
		})
		_, err := sheaf.Ask[int](t.Context(), c.producers[1], event{Key: "first", Asks: true, Hops: hops})
		must(t, err)
		for want := hops; want >= 0; want-- {
			if left := <-got; left != uint64(want) {
				t.Errorf("got the message of the turn with %d hops left, want %d", left, want)
			}
		}
		if c.members[0].Status().Counts.Relayed == 0 {
			t.Error("no event was relayed")
		}
	})
}

func TestAnswersAreQuickBesideSourcesThatKeepTheirPace(t *testing.T) {
	slowtest.Bulky(t)
	synctest.Test(t, func(t *testing.T) {
		if got := measureBusy(t, 3, 2*time.Second); got.median > 250*time.Millisecond || got.pace < 0.9 {
			t.Errorf("got %v at %.2f of the pace, want at most 250ms at 0.9", got.median, got.pace)
		}
	})
}

// Whole records would take 7 MB in a second.
func TestCoordinatorSendsRecordsAsPatches(t *testing.T) {
	slowtest.Bulky(t)
	synctest.Test(t, func(t *testing.T) {
		if got := measureCost(t, 8, time.Second); got.fromLead > 1e6 {
			t.Errorf("the coordinator of 8 members sends %.1f MB/s, want at most 1", got.fromLead/1e6)
		}
	})
}

// A barrier and a reply for each vnode of the other two members would be 340 frames.
func TestEpochOfOneKeyCostsFewFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 3, func(int) sheaf.App[string, event, int] { return counting(nil) })
		ask := func() {
			_, err := sheaf.Ask[int](t.Context(), c.producers[1], asking(1))
			must(t, err)
		}
		ask() // the first epoch of an assignment has all barriers
		const epochs = 20
		c.frames.Store(0)
		for range epochs {
			ask()
		}
		if got := c.frames.Load() / epochs; got > 30 {
			t.Errorf("an epoch takes %d frames, want at most 30", got)
		}
	})
}
