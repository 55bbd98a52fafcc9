package local

import (
	"fmt"
	"math"
	"runtime/metrics"

	"github.com/sheaf-go/sheaf/actors/api"
)

// nearLimit is the share of GOMEMLIMIT from which the garbage collector takes much of the processors, and soon cannot keep the limit.
const nearLimit = 0.9

// Memory returns the live heap of this process at the last collection, and GOMEMLIMIT; false if that is not set.
func Memory() (b api.BoundStatus, limited bool) {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(samples)
	b = api.BoundStatus{Name: "memory", Bytes: int64(samples[0].Value.Uint64()), Limit: int64(samples[1].Value.Uint64())}
	return b, b.Limit != math.MaxInt64
}

// lookAtMemory reports a problem while the live heap is near its limit.
func (p Parts) lookAtMemory() {
	const doing = "stay within GOMEMLIMIT"
	if b, limited := Memory(); limited && float64(b.Bytes) >= nearLimit*float64(b.Limit) {
		p.Process.Problems().waits(api.ProblemMemory, doing, fmt.Errorf(
			"the live heap of this process is %d of %d MiB: raise the limit, add members, let keys expire, or bound the states with state.memory", b.Bytes>>20, b.Limit>>20))
	} else {
		p.Process.Problems().Fine(doing)
	}
}

// HeapObjects returns the bytes of all objects in the heap, those that may be garbage included.
func HeapObjects() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64())
}
