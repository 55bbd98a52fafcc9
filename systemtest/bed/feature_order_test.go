//go:build slow

package bed_test

import (
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// inOrder adds keys whose rows show the order of their facts and timers. Each fact moves two timers: a reminder, and the end of the key.
var inOrder = feature{"in order", func(r *pipeline) {
	remind, end := oneOf(r.plan, time.Hour, 2*time.Hour), oneOf(r.plan, 3*time.Hour, 8*time.Hour)
	part := func(t turn) window.InOrder[string, fact, chain] {
		return window.InOrder[string, fact, chain]{
			Apply: func(inner *sheaf.Turn, c *chain, f fact) error {
				c.Links, c.Newest = link(c.Links, f), f.At
				t.emit("link", f.At, c.Links)
				c.Timers.Set(inner, "remind", inner.Now().Add(remind))
				c.Timers.Set(inner, "end", inner.Now().Add(end))
				return nil
			},
			Woken: func(inner *sheaf.Turn, _ string, c *chain) error {
				for name := range c.Timers.Due(inner) {
					if name == "remind" {
						t.emit(name, c.Newest+remind.Milliseconds(), c.Links)
						continue
					}
					t.emit(name, c.Newest+end.Milliseconds(), c.Links)
					inner.Delete()
				}
				return nil
			},
		}
	}
	r.kinds = append(r.kinds, &kind{
		name: "ordered", untied: true,
		update: func(t turn, s *holding, f fact) error { return part(t).Update(t.Turn, &s.Ordered, f) },
		wake:   func(t turn, s *holding) error { return part(t).Wake(t.Turn, t.key(), &s.Ordered) },
		plain: func(facts []fact, emit func(string, int64, tally)) (none tally) {
			for _, life := range runsOf(facts, end) {
				var links tally
				for _, run := range runsOf(life, remind) {
					for _, f := range run {
						links = link(links, f)
						emit("link", f.At, links)
					}
					emit("remind", run[len(run)-1].At+remind.Milliseconds(), links)
				}
				emit("end", life[len(life)-1].At+end.Milliseconds(), links)
			}
			return none
		},
	})
}}

type chain struct {
	Links  tally
	Newest int64
	Timers window.Timers
}

// link adds a fact so that the sum depends on the order.
func link(to tally, f fact) tally { return tally{to.Count + 1, mix(to.Sum, f.ID)} }
