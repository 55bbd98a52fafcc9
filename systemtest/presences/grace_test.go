//go:build slow

package presences_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// onFaultyStore runs a test with one instance, which has no journal.
func onFaultyStore(t *testing.T, test func(*testing.T, *instance, *backendtest.Faults)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var store *backendtest.Faults
		ctx := storehook.With(t.Context(), func(own backend.Objects) backend.Objects {
			store = backendtest.NewFaults(own, 1)
			return store
		})
		in, err := sheaf.Open(ctx, sheaf.Config{State: backend.InProcess()}, newApp())
		must(t, err)
		t.Cleanup(func() { releasetest.Crash(in) })
		test(t, in, store)
	})
}

// The client can try again only 4 s after the last outage. Between two outages the store works for 8 s.
func TestClientHasTimeAfterAnOutage(t *testing.T) {
	for _, seconds := range [][]int{{12}, {14}, {17}, {60}, {60, 60}} {
		t.Run(fmt.Sprintf("%d", seconds), func(t *testing.T) {
			onFaultyStore(t, func(t *testing.T, in *instance, store *backendtest.Faults) {
				open(t, in, "r", "ann").drop()
				for i, length := range seconds {
					if i > 0 {
						synctest.Sleep(8 * time.Second)
					}
					outage := store.Add(backendtest.Rule{Hold: true})
					synctest.Sleep(time.Duration(length) * time.Second)
					store.Remove(outage)
					outage.Release()
				}
				synctest.Sleep(4 * time.Second)
				open(t, in, "r", "ann")
				wantLog(t, in, "r", "ann joined")
			})
		})
	}
}

func TestPresenceEndsThoughEachCommitIsSlow(t *testing.T) {
	onFaultyStore(t, func(t *testing.T, in *instance, store *backendtest.Faults) {
		open(t, in, "r", "ann").drop()
		slowness := store.Add(backendtest.Rule{Op: backendtest.Create, Delay: 4 * time.Second})
		synctest.Sleep(2 * time.Minute)
		store.Remove(slowness)
		wantLog(t, in, "r", "ann joined, ann left")
	})
}
