package calendar_test

import (
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/calendar"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Stored schedules must keep their meaning with each version of the parser.
func TestTimesOfCrons(t *testing.T) {
	t.Parallel()
	const layout = "2006-01-02T15:04Z07:00"
	for _, x := range []struct{ cron, zone, times string }{
		{"0 0 13 * FRI", "", "2026-01-03T00:00Z 2026-01-09T00:00Z 2026-01-13T00:00Z"},
		{"0 0 */2 * 7", "", "2026-01-01T00:00Z 2026-01-11T00:00Z 2026-01-25T00:00Z"},
		{"0 0 L * *", "", "2028-02-01T00:00Z 2028-02-29T00:00Z 2028-03-31T00:00Z"},
		{"0 0 29 feb *", "", "2096-02-29T00:00Z 2104-02-29T00:00Z"},
		{"0 0 1 1 *", "Europe/Berlin", "2040-12-31T12:00Z 2041-01-01T00:00+01:00"},
		{"*/20 2 * * *", "Europe/Berlin", "2026-03-29T00:00Z 2026-03-29T03:00+02:00 2026-03-30T02:00+02:00"},
		{"30 2 * * *", "Europe/Berlin", "2026-10-25T00:00Z 2026-10-25T02:30+02:00 2026-10-26T02:30+01:00"},
		{"30 2 * * *", "Europe/Berlin", "2026-10-25T02:10+01:00 2026-10-26T02:30+01:00"},
		{"30 * * * *", "Europe/Berlin", "2026-10-25T00:00Z 2026-10-25T02:30+02:00 2026-10-25T02:30+01:00"},
		{"30 * * * *", "Europe/Berlin", "2026-03-29T01:30+01:00 2026-03-29T03:30+02:00"},
		{"0 0 * * *", "America/Santiago", "2024-09-07T12:00Z 2024-09-08T01:00-03:00 2024-09-09T00:00-03:00"},
		{"0 9 * * *", "Pacific/Apia", "2011-12-29T09:00-10:00 2011-12-31T00:00+14:00 2011-12-31T09:00+14:00"},
	} {
		times := strings.Fields(x.times)
		rule, fault := calendar.Compile(pending.Spec{Cron: x.cron, Zone: x.zone})
		at, err := time.Parse(layout, times[0])
		if fault != nil || err != nil {
			t.Fatal(fault, err)
		}
		for _, want := range times[1:] {
			at = rule.Time(rule.Next(at.UnixMilli()))
			if got := at.Format(layout); got != want {
				t.Errorf("%q in %q: got %s, want %s", x.cron, x.zone, got, want)
			}
		}
	}
}

func FuzzValidCronHasANextTime(f *testing.F) {
	f.Add("*/5 2 L-3 1-3 mon", uint32(1_700_000_000))
	f.Add("0 0 , , ,", uint32(0))
	f.Fuzz(func(t *testing.T, cron string, seconds uint32) {
		rule, fault := calendar.Compile(pending.Spec{Cron: cron, Zone: "Australia/Lord_Howe"})
		if fault != nil {
			return
		}
		after := int64(seconds) * 1000
		if next := rule.Next(after); next <= after || next%60_000 != 0 {
			t.Errorf("got %v after %v", rule.Time(next), rule.Time(after))
		}
	})
}
