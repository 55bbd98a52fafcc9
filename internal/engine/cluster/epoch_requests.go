package cluster

import (
	"sync/atomic"

	"github.com/sheaf-go/sheaf/internal/engine/wire"
)

// Changes counts the vnodes with changes that no capture holds.
type Changes struct {
	coordinator *Link
	dirty       atomic.Int64
}

func newChanges(coordinator *Link) *Changes { return &Changes{coordinator: coordinator} }

// Changed is the number of these vnodes.
func (c *Changes) Changed() int64 { return c.dirty.Load() }

// Report records that one more vnode has changes, or one less. The first one requests an epoch.
func (c *Changes) Report(changed bool) {
	if !changed {
		c.dirty.Add(-1)
	} else if c.dirty.Add(1) == 1 {
		c.coordinator.Tell(wire.Want{})
	}
}
