//go:build slow

package bed_test

import (
	"time"
	_ "time/tzdata" // for machines without zones

	"github.com/sheaf-go/sheaf/window"
)

// calendar adds keys with the days or months of a zone. While the logs last, a month ends, and so does daylight saving time.
var calendar = feature{"calendar", func(r *pipeline) {
	zone, err := time.LoadLocation(oneOf(r.plan, "Europe/Berlin", "America/New_York", "Asia/Kathmandu"))
	if err != nil {
		panic(err)
	}
	windows, months, days := window.Days(zone), 0, 1
	if r.plan.draw(3) == 0 {
		windows, months, days = window.Months(zone), 1, 0
	}
	r.kinds = append(r.kinds, windowKind("calendar", windows, true, func(facts []fact) map[span]tally {
		all := map[span]tally{}
		for _, f := range facts {
			year, month, day := f.time().In(zone).Date()
			start := time.Date(year, month, max(day*days, 1), 0, 0, 0, 0, zone)
			addTo(all, span{start.UnixMilli(), start.AddDate(0, months, days).UnixMilli()}, f)
		}
		return all
	}, nil))
}}
