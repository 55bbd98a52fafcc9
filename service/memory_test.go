package service

import (
	"math"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestLimitOfMemoryFollowsTheContainerUnlessItIsSet(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	unlimited := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	for name, c := range map[string]struct {
		variable     string
		container    memlimit.Provider
		before, want int64
	}{
		"container":  {"", memlimit.Limit(6 << 30), math.MaxInt64, 5 << 30},
		"no limit":   {"", unlimited, math.MaxInt64, math.MaxInt64},
		"turned off": {"off", memlimit.Limit(6 << 30), math.MaxInt64, math.MaxInt64},
		"program":    {"", memlimit.Limit(6 << 30), 2 << 30, 2 << 30},
	} {
		t.Setenv("GOMEMLIMIT", c.variable)
		debug.SetMemoryLimit(c.before)
		limitMemory(c.container)
		if got := debug.SetMemoryLimit(-1); got != c.want {
			t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
		}
	}
}
