//go:build slow

package bed_test

import (
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// expiry adds keys that emit their tally and go, after a time without facts.
var expiry = feature{"expiry", func(r *pipeline) {
	after := oneOf(r.plan, time.Hour, 5*time.Hour)
	part := func(t turn) window.Expiry[string, fact, watched] {
		return window.Expiry[string, fact, watched]{
			After: after,
			Apply: func(_ *sheaf.Turn, s *watched, f fact) error {
				s.Tally.add(f)
				s.Newest = max(s.Newest, f.At)
				return nil
			},
			Expired: func(_ *sheaf.Turn, _ string, s watched) { t.emit("gone", s.Newest+after.Milliseconds(), s.Tally) },
		}
	}
	// In an app that sends, an Expiry promises exact results only for facts that come in order.
	var newest int64
	r.shapes = append(r.shapes, func(l *factLog, f *fact) {
		for _, key := range []*string{&f.Key, &f.Also} {
			switch {
			case !r.sends() || !strings.HasPrefix(*key, "expiry/"):
			case l == r.logs[0] && f.At >= newest && f.Hops == 0:
				newest = f.At
			default:
				*key = tallies.name + "/0"
			}
		}
	})
	r.kinds = append(r.kinds, &kind{
		name:   "expiry",
		update: func(t turn, s *holding, f fact) error { return part(t).Update(t.Turn, &s.Expiring, f) },
		wake:   func(t turn, s *holding) error { return part(t).Wake(t.Turn, t.key(), &s.Expiring) },
		plain: func(facts []fact, emit func(string, int64, tally)) (none tally) {
			for _, run := range runsOf(facts, after) {
				emit("gone", run[len(run)-1].At+after.Milliseconds(), tallyOf(run...))
			}
			return none
		},
	})
}}

type watched struct {
	Tally  tally
	Newest int64
}
