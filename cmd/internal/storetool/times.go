package storetool

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// This file reads the times in flags, as people type them or paste them from another tool.

//nolint:gochecknoglobals // they never change
var (
	// A date, a time of day with or without seconds, and a zone, whose name Go and date(1) may repeat.
	typedDate = regexp.MustCompile(
		`^(\d{4}-\d\d-\d\d)[T ]+(\d\d:\d\d)(:\d\d(?:[.,]\d+)?)? *(?:Z|UTC|([+-]\d\d):?(\d\d)?(?: [A-Z]+)?)$`)
	typedDays = regexp.MustCompile(`^(\d{1,4})d(.*)$`)
)

// parseTime returns the time that a flag names; zero if it is empty.
func parseTime(name, value string) (time.Time, error) {
	if ago, is := parseAgo(strings.TrimSpace(value)); is {
		return time.Now().Add(-ago), nil
	}
	at, is := parseDate(value)
	if value != "" && (!is || at.IsZero()) {
		const text = "--%s is %q: want one with its zone, such as 2026-03-01T12:00:00Z, or 90m or 7d for so long ago"
		return time.Time{}, fmt.Errorf(text, name, value)
	}
	return at, nil
}

// parseAgo reads a positive duration of Go, which may begin with days of 24 hours.
func parseAgo(text string) (_ time.Duration, is bool) {
	if parts := typedDays.FindStringSubmatch(text); parts != nil {
		days, _ := strconv.Atoi(parts[1]) // the pattern has matched digits
		text = fmt.Sprint(24*days, "h", parts[2])
	}
	ago, err := time.ParseDuration(text)
	return ago, err == nil && ago > 0
}

// parseDate reads a time with its zone. Without one, it would be hours off for somebody.
func parseDate(text string) (_ time.Time, is bool) {
	text = strings.ToUpper(strings.Trim(text, " \t\r\n,"))
	if parts := typedDate.FindStringSubmatch(text); parts != nil {
		date, clock, seconds, zoneHours, zoneMinutes := parts[1], parts[2], parts[3], parts[4], parts[5]
		text = date + "T" + clock + cmp.Or(seconds, ":00") + cmp.Or(zoneHours, "+00") + ":" + cmp.Or(zoneMinutes, "00")
	}
	at, err := time.Parse(time.RFC3339, text)
	return at, err == nil
}

// clockSlack is how far the clock of the machine that has printed a time may be ahead of this one.
const clockSlack = time.Minute

// warnIfFuture tells of a time in the future. That usually has the wrong zone, and chooses the newest backup,
// which has the very damage that its restore is to undo. But a script may also name the end of today.
func warnIfFuture(notes io.Writer, name string, at time.Time) {
	if ahead := time.Until(at); ahead > clockSlack {
		const text = "warning: --%s is %v in the future, and so names the newest backup: " +
			"check its zone, since it is now %s\n"
		fmt.Fprintf(notes, text, name, ahead.Round(time.Minute), time.Now().UTC().Format(time.RFC3339))
	}
}

// pastable prints the time of a backup so that --time takes that very backup, and not the one before.
func pastable(at time.Time) string {
	roundedUp := at.Add(time.Millisecond - 1).Truncate(time.Millisecond)
	return roundedUp.Format(time.RFC3339Nano)
}
