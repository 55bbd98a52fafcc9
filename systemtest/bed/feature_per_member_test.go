//go:build slow

package bed_test

import "github.com/sheaf-go/sheaf/entity"

// perMember lets all members make the calls of the shop, and those of its sagas.
var perMember = feature{"per-member", func(r *pipeline) { r.callSlots = oneOf(r.plan, 4, 64) }}

// spread returns the limits of a type of calls, with PerMember if the schedule has that feature.
func (w *world) spread(l entity.CallLimits) entity.CallLimits {
	if w.callSlots > 0 {
		l.PerMember = new(w.callSlots)
	}
	return l
}
