//go:build slow

package lab_test

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// processorTime returns the time that this process has computed: all members, the callers and the lab.
func processorTime() time.Duration {
	runtime.GC() // the runtime brings these figures up to date only then
	samples := []metrics.Sample{{Name: "/cpu/classes/total:cpu-seconds"}, {Name: "/cpu/classes/idle:cpu-seconds"}}
	metrics.Read(samples)
	return time.Duration((samples[0].Value.Float64() - samples[1].Value.Float64()) * float64(time.Second))
}
