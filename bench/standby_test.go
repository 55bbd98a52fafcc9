package bench_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"gocloud.dev/blob"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

// stepWarm is the step of an entry by which a member says that it has its standby in a cluster of three.
const stepWarm = "warm"

// tellWarmth writes that entry if it is news, and reports whether it holds.
func tellWarmth(st sheaf.Status, before bool) bool {
	warm := len(st.Members) == 3 && st.Standby.Vnodes > 0 && st.Standby.Loaded == st.Standby.Vnodes
	if warm && !before {
		entry := sheaf.TimelineEntry{At: time.Now(), Kind: stepWarm}
		_ = json.NewEncoder(os.Stdout).Encode(entry) // the reader may have ended
	}
	return warm
}

// BenchmarkStandby measures what the setting cluster.standby saves after a kill -9. It runs the cluster
// of BenchmarkFailover twice, with and without the setting, at 2,000 events a second. The state has
// 20 MB, and 300 MB with -full. It is in a directory, or in an S3 server if .ci/servers has started one,
// which needs the build tag cloud. Of seven kills, four are of the coordinator.
//
//   - cold ms, warm ms: the median time from the kill until the next checkpoint is committed with every
//     vnode running, without and with the setting.
//   - warm/cold: their ratio.
//   - cold noticed ms, warm noticed ms: the part of those times until a member has noticed the kill. No
//     standby can shorten it, since Linux frees the memory of a process before it closes its connections.
func BenchmarkStandby(b *testing.B) {
	store := "directory"
	if server := servertest.Servers()[0]; os.Getenv(server.Variable) != "" {
		store = server.Name
		if !blob.DefaultURLMux().ValidBucketScheme("s3") {
			b.Fatalf("%s is set, so build with -tags cloud", server.Variable)
		}
	}
	b.Run(store, benchStandby)
}

func benchStandby(b *testing.B) {
	var cold, warm phases
	for b.Loop() {
		cold, warm = killsCost(b, false), killsCost(b, true)
	}
	hideTime(b)
	b.ReportMetric(cold.median("sealed"), "cold-ms")
	b.ReportMetric(warm.median("sealed"), "warm-ms")
	b.ReportMetric(warm.median("sealed")/cold.median("sealed"), "warm/cold")
	b.ReportMetric(cold.median("noticed"), "cold-noticed-ms")
	b.ReportMetric(warm.median("noticed"), "warm-noticed-ms")
}

func killsCost(b *testing.B, standby bool) phases {
	h := newHerd(b, scale[uint64](20, 300)*1_000_000/failoverRow)
	h.base.Rate, h.base.Standby = 2000, standby
	if server := servertest.Servers()[0]; os.Getenv(server.Variable) != "" {
		h.base.URL = server.URL(b)
	}
	for i := range 3 {
		h.start(fmt.Sprint("n", i))
	}
	var failovers phases
	for i, since := 0, h.base.Began; i < 7; i++ {
		h.await("three members that have caught up", func(rec *ledger.Record) bool {
			return even(3, rec) && h.grown(rec) && (!standby || h.warmSince(since))
		})
		since = time.Now()
		h.failover(&failovers, i)
	}
	for id := range h.up {
		h.kill(id)
	}
	return failovers
}

// warmSince reports whether each member has loaded its standby after a time.
func (h *herd) warmSince(since time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id := range h.up {
		says := func(e memberEvent) bool { return e.member == id && e.Kind == stepWarm && e.At.After(since) }
		if !slices.ContainsFunc(h.events, says) {
			return false
		}
	}
	return true
}
