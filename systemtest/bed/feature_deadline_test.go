//go:build slow

package bed_test

import "time"

// turnTimeout gives turns a deadline, and lets the update of one or two facts never return. Each of these becomes a dead letter.
var turnTimeout = feature{"turn timeout", func(r *pipeline) {
	r.turnTimeout = oneOf(r.plan, 100*time.Millisecond, 500*time.Millisecond)
	left := 1 + r.plan.draw(2) // with more, a key may be shut out for a while
	r.shapes = append(r.shapes, func(_ *factLog, f *fact) {
		if left > 0 && r.plan.draw(30) == 0 {
			f.Refused, f.Blocks, f.Also = true, true, ""
			left--
		}
	})
}}
