//go:build slow

package buckets_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// mostObjects is what a store of 8 vnodes keeps at 33 epochs a second: the records of the last seven
// seconds, for each step of the history its record and one for each vnode, and some floors.
const mostObjects = 7*33 + 62*9 + 100

// rush gives one command after another for a minute, and returns the number of objects then.
func (w *world) rush() (objects int) {
	for n, began := 0, time.Now(); time.Since(began) < time.Minute; n++ {
		w.credit(fmt.Sprint(n % 50))
	}
	must(w.t, w.objects.List(w.t.Context(), "", func(string, int64) bool {
		objects++
		return true
	}))
	return objects
}

func TestObjectsStayBoundedForTenMinutes(t *testing.T) {
	slowtest.Mark(t, "it seals thousands of epochs")
	inWorld(t, 3, func(t *testing.T, w *world) {
		for minute := 1; minute <= 10 && !t.Failed(); minute++ {
			atMost(t, fmt.Sprint("objects after minute ", minute), w.rush(), mostObjects)
		}
	})
}

// More records pass meanwhile than the coordinator keeps in memory.
func TestCollectionCatchesUpAfterADeleteHasHung(t *testing.T) {
	slowtest.Mark(t, "it seals thousands of epochs")
	inWorld(t, 1, func(t *testing.T, w *world) {
		w.stall.Store(int64(100 * time.Second))
		w.rush()
		w.rush()
		atMost(t, "objects", w.rush(), mostObjects)
	})
}
