package service

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// limitMemory keeps the heap within the container. Without a limit, Go lets it grow to twice the live data.
func limitMemory(ofContainer memlimit.Provider) {
	if os.Getenv("GOMEMLIMIT") != "" || debug.SetMemoryLimit(-1) != math.MaxInt64 {
		return
	}
	container, err := ofContainer()
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup),
		errors.Is(err, memlimit.ErrCgroupsNotSupported):
	case err != nil:
		slog.Warn("cannot read the limit of the container's memory: set GOMEMLIMIT", "error", err)
	default:
		limit := int64(min(container, math.MaxInt64) / 6 * 5) // Go may exceed its limit by a fifth
		debug.SetMemoryLimit(limit)
		slog.Info("GOMEMLIMIT follows the container", "MiB", limit>>20)
	}
}
