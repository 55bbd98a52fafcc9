//go:build slow

package bed_test

import (
	"slices"

	"github.com/sheaf-go/sheaf"
)

// sends lets some facts reach their keys through other keys. They must not be late there, since the time waits for events in flight.
var sends = feature{"sends", func(r *pipeline) {
	r.kinds = append(r.kinds, &relays)
	r.shapes = append(r.shapes, func(_ *factLog, f *fact) { f.Hops = max(r.plan.draw(8)-5, 0) })
}}

var relays = kind{
	name: "#relay", apart: true,
	update: func(t turn, s *holding, f fact) error {
		if t.add(s, f); t.try.Drew != 0 {
			rows.Emit(t.Turn, row{Key: t.key(), What: relayed, Try: t.try})
		}
		f.Hops, f.Drew = f.Hops-1, t.try.Drew
		sheaf.Send(t.Turn, f)
		return nil
	},
	plain: func(facts []fact, _ func(string, int64, tally)) tally { return tallyOf(facts...) },
}

func (r *pipeline) sends() bool { return slices.Contains(r.kinds, &relays) }
