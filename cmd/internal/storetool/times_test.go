package storetool

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimesAreTakenAsPeopleTypeThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		noon, now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), time.Now()
		for text, want := range map[string]time.Time{
			"2026-03-01T12:00:00Z":             noon,
			"2026-03-01t12:00:00z":             noon,
			"2026-03-01 12:00Z":                noon,
			"2026-03-01 12:00 UTC":             noon,
			"2026-03-01T13:00:00+0100":         noon,
			"2026-03-01 13:00+01":              noon,
			"2026-03-01 06:30 -05:30":          noon,
			"2026-03-01 13:00:00.25 +0100 CET": noon.Add(time.Second / 4),
			" 2026-03-01T12:00:00.001Z,":       noon.Add(time.Millisecond),
			"90m":                              now.Add(-90 * time.Minute),
			"7d":                               now.Add(-7 * 24 * time.Hour),
			"1d12h":                            now.Add(-36 * time.Hour),
			"":                                 {},
		} {
			if got, err := parseTime("time", text); err != nil || !got.Equal(want) {
				t.Errorf("%q: got %v (%v), want %v", text, got, err, want)
			}
		}
	})
}

func TestTimeThatCouldMeanAnotherIsRefused(t *testing.T) {
	for _, text := range []string{
		"2026-03-01", "2026-03-01 12:00", "2026-03-01 12:00 CET", "2026-02-30T12:00Z", "12:00Z",
		"0d", "-5m", "7", "1d-2h", " ",
	} {
		if got, err := parseTime("time", text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestPrintedTimeIsNotBeforeItsBackup(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for _, fraction := range []time.Duration{0, 1, time.Millisecond, time.Second - 1} {
		at := noon.Add(fraction)
		got, err := parseTime("time", pastable(at))
		if late := got.Sub(at); err != nil || late < 0 || late >= time.Millisecond {
			t.Errorf("%v is printed as %s, and read as %v (%v)", at, pastable(at), got, err)
		}
	}
}
