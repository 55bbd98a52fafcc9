//go:build slow

package bed_test

import (
	"slices"
	"time"
)

// outage stops all apps for so long that their timers are overdue. The entities stop first, while
// they have some.
var outage = operation{"outage", func(s *stage) {
	for _, app := range slices.Backward(s.r.stages()) {
		app.stop()
	}
	<-time.After(oneOf(s.plan, 10*time.Second, time.Minute, 5*time.Minute))
	for _, app := range s.r.stages() {
		app.startAll()
	}
	s.r.used("outage")
}}
