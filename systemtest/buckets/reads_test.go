//go:build slow

package buckets_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
)

// read checks that a member shows at least some cents.
func (w *world) read(member int, id string, least int) {
	a, err := entity.Get[Account](w.t.Context(), w.members[member], id)
	if err != nil || a.Cents < least {
		w.t.Errorf("member %d: got %d cents and %v, want at least %d", member, a.Cents, err, least)
	}
}

// underLoad runs a function during ten seconds with 100 commands in each.
func (w *world) underLoad(command func(n int), do func()) {
	var load sync.WaitGroup
	load.Go(func() { arrive(100, 10, command) })
	defer load.Wait()
	<-time.After(time.Second)
	w.take("")
	do()
}

func count(log []request, is func(request) bool) int {
	return len(slices.DeleteFunc(slices.Clone(log), func(r request) bool { return !is(r) }))
}

func TestReadsOfAllMembersShareTheirRequests(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		w.credit("ann")
		<-time.After(10 * time.Second)
		w.take("")
		arrive(1000, 2, func(n int) { w.read(n%3, "ann", 1) })
		log := w.take("")
		atMost(t, "requests a second", len(log)/2, 40)
		atMost(t, "writes", count(log, func(r request) bool { return r.verb != "GET" }), 0)
	})
}

func TestReadsRestOnTheRecordsOfABusyCoordinator(t *testing.T) {
	for member, most := range map[int]time.Duration{0: 60 * time.Millisecond, 2: 70 * time.Millisecond} {
		t.Run(fmt.Sprint("member ", member), func(t *testing.T) {
			inWorld(t, 3, func(t *testing.T, w *world) {
				w.credit("ann")
				w.underLoad(func(n int) { w.credit(fmt.Sprint(n % 20)) }, func() {
					took := arrive(50, 8, func(int) { w.read(member, "ann", 1) })
					atMost(t, "the median", took[len(took)/2], most)
					atMost(t, "gets for 400 reads", count(w.take("ledger/"), func(r request) bool { return r.verb == "GET" }), 100)
				})
			})
		})
	}
}

func TestReadsOfABusyEntityDownloadNoOwnRecords(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		var answered atomic.Int64
		w.underLoad(func(int) {
			w.credit("ann")
			answered.Add(1)
		}, func() {
			arrive(50, 1, func(int) { w.read(0, "ann", 1) })
			w.take("")
			arrive(50, 7, func(int) { w.read(0, "ann", int(answered.Load())) })
			downloads := count(w.take("ledger/"), func(r request) bool { return r.verb == "GET" && !r.failed })
			atMost(t, "downloads for 350 reads", downloads, 30)
		})
	})
}

func TestNoReaderWritesEvenWithoutItsCoordinator(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		w.credit("ann")
		in := w.members[2]
		accounts, err := view.Of(t.Context(), in, nil)
		must(t, err)
		defer func() { must(t, accounts.Close()) }()
		for _, lost := range []bool{false, true} {
			w.credit("ann")
			if lost {
				w.net.Cut("n0", "n2")
			}
			w.take("")
			w.read(2, "ann", 2)
			must(t, accounts.Sync(t.Context()))
			_, err = in.EpochAt(t.Context(), time.Now())
			must(t, err)
			atMost(t, "writes", count(w.take("ledger/"), func(r request) bool { return r.member == 2 && r.verb == "PUT" }), 0)
		}
	})
}
