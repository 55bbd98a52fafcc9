package files

import (
	"fmt"
	"strings"
	"time"
)

// ParseTime reads a date as [CSV] does: 2001-01-31, 2001/1/31, 20010131, 31.1.2001, 31 Jan 2001, January 31, 2001, and 1/31/2001 or
// 31/1/2001 if day and month cannot be confused. A time of day may follow, with 24 hours or AM and PM, and then an offset; without one it is UTC.
func ParseTime(text string) (time.Time, error) {
	if t, ok := parseAny(text, time.RFC3339); ok {
		return t, nil
	}
	date, clock := strings.ToUpper(strings.Join(strings.Fields(strings.ReplaceAll(text, ",", ", ")), " ")), "0:00"
	if colon := strings.IndexByte(date, ':'); colon >= 0 {
		if i := strings.LastIndexAny(date[:colon], "T "); i >= 0 {
			date, clock = date[:i], strings.ReplaceAll(date[i+1:], " ", "")
		}
	}
	date = strings.ReplaceAll(strings.ReplaceAll(date, ",", ""), "/", "-")
	day, ok := parseAny(date, "2006-1-2", "2006.1.2", "20060102", "2.1.2006", "2 Jan 2006", "2-Jan-2006", "2 January 2006", "Jan 2 2006", "January 2 2006")
	if !ok {
		day, ok = parseAny(date, "1-2-2006", "2-1-2006")
		if ok && day.Day() <= 12 && day.Day() != int(day.Month()) {
			return time.Time{}, fmt.Errorf("%.80q may begin with the day or the month: write the year first, or for CSV set Format.TimeLayout", text)
		}
	}
	for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", "UTC", "GMT"} {
		if t, is := parseAny(clock, "15:04:05"+zone, "15:04"+zone, "3:04:05PM"+zone, "3:04PM"+zone); is && ok {
			return time.Date(day.Year(), day.Month(), day.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), t.Location()), nil
		}
	}
	return time.Time{}, fmt.Errorf("%.80q is no time: for CSV set Format.TimeLayout, or write one such as 2001-01-31 or 2001-01-31T18:30:00+01:00", text)
}

func parseAny(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, text, time.UTC); err == nil { // the machine's zone must not matter
			return t, true
		}
	}
	return time.Time{}, false
}
