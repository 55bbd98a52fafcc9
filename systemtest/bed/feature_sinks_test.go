//go:build slow

package bed_test

import "time"

// deadLetters lets the update refuse some facts, and the reader some records.
var deadLetters = feature{"dead letters", func(r *pipeline) {
	r.shapes = append(r.shapes, func(l *factLog, f *fact) {
		mayBeGarbled := !l.pushed || l.name == inletSource
		f.Refused, f.Garbled = r.plan.draw(12) == 0, r.plan.draw(20) == 0 && mayBeGarbled
	})
}}

// laggingSinks makes the sinks of the rows slower than the epochs, so that their messages wait in the store.
var laggingSinks = feature{"lagging sinks", func(r *pipeline) {
	for _, s := range r.stages() {
		s.rows.lag = oneOf(r.plan, 50*time.Millisecond, 300*time.Millisecond)
	}
}}
