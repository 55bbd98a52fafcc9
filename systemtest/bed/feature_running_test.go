//go:build slow

package bed_test

import (
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// running adds keys that also emit the count of a window after each of its facts. Unlike the sum, that does not depend on their order.
var running = feature{"running results", func(r *pipeline) {
	const size = 8 * time.Hour
	k := windowKind("running", window.Tumbling(size), true, slide(size, size), func(t turn, a *aggregate) {
		a.Running = func(_ *sheaf.Turn, _ string, w window.Span, sum tally) {
			t.emit("so far", w.End.UnixMilli(), tally{Count: sum.Count})
		}
	})
	closes := k.plain
	k.plain = func(facts []fact, emit func(string, int64, tally)) tally {
		return closes(facts, func(what string, end int64, sum tally) {
			for n := range sum.Count {
				emit("so far", end, tally{Count: n + 1})
			}
			emit(what, end, sum)
		})
	}
	r.kinds = append(r.kinds, k)
}}
