//go:build slow

package outages_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
)

// Such a store is no quicker for getting fewer reads at once.
func TestRestoreFromASlowStoreKeepsManyReadsGoing(t *testing.T) {
	t.Parallel()
	var requests []float64
	for _, takes := range []time.Duration{100 * time.Millisecond, time.Second, 1800 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			objects := newObjects(t)
			first := single(t, objects)
			for i := range 700 {
				_, err := sheaf.Ask[int](t.Context(), first, command{Account: fmt.Sprint(i)})
				must(t, err)
			}
			must(t, first.Close(t.Context()))

			bucket, began := newWay(objects), time.Now()
			bucket.extra.Store(int64(takes - requestTakes))
			single(t, bucket)
			requests = append(requests, float64(time.Since(began))/float64(takes))
		})
	}
	if max(requests[1], requests[2]) > requests[0]+8 {
		t.Errorf("the starts have taken the time of %.0f requests, want about the same for each store", requests)
	}
}
