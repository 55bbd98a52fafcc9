package lenient

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxTime bounds the bytes of a time for which many layouts are tried.
const maxTime = 200

// Times reads times with the settings of a files.Format; its zero value has none. It first reads the
// wall clock, and then finds its zone.
type Times struct {
	layout   string
	location *time.Location // nil: UTC
	sample   string         // 22 November 2033 in the layout, which shows the order of its parts
	ofFormat bool           // an error may advise its settings
}

// NewTimes returns a reader with a layout, which may be empty, and a location, which may be nil.
func NewTimes(layout string, location *time.Location) Times {
	return Times{layout, location, time.Date(2033, 11, 22, 0, 0, 0, 0, time.UTC).Format(layout), true}
}

// IsLayout reports whether a text is a layout of package time, or names a unit of Unix times.
func IsLayout(text string) bool { return unixUnit(text) != 0 || NewTimes(text, nil).sample != text }

// noZone marks a time whose text has no offset. No real zone has its offset, so the machine's zone does not matter either.
var noZone = time.FixedZone("", 1) //nolint:gochecknoglobals // constant, and compared by its address

// Parse reads a time in the layout, or in a form that files.ParseTime lists.
func (s Times) Parse(text string) (time.Time, error) {
	if unit := unixUnit(s.layout); unit != 0 {
		if t, ok := unixTime(text, unit); ok {
			return t, nil
		}
	} else if s.layout != "" {
		if t, ok := parseAny(text, s.layout); ok {
			name, _ := t.Zone()
			if name != "" && !strings.Contains(s.layout, "-07") && !strings.Contains(s.layout, "Z07") {
				return s.place(text, t, name) // package time makes up a zone for an abbreviation
			}
			return s.placed(text, t)
		}
		if year, month, day := s.order(); IsDigits(s.sample) && IsDigits(text) || 0 <= year && year < day && day < month {
			return time.Time{}, s.contradicts(text) // any other form with these digits would mean another day
		}
	}
	if t, ok := parseAny(text, time.RFC3339); ok {
		return t, nil
	}
	switch whole, _, _ := strings.Cut(text, "."); {
	case len(text) > maxTime:
		return time.Time{}, s.noTime(text)
	case len(whole) > len("20060102") && IsDigits(whole):
		return s.number(text, whole)
	}
	return s.words(text)
}

// order returns where the layout has the parts of a date as numbers; -1 for a part that it lacks.
func (s Times) order() (year, month, day int) {
	return strings.Index(s.sample, "33"), strings.Index(s.sample, "11"), strings.Index(s.sample, "22")
}

func (s Times) contradicts(text string) error {
	return fmt.Errorf("%.80q does not fit Format.TimeLayout %q: correct the file or the layout", text, s.layout)
}

func (s Times) noTime(text string) error {
	const remedy = "write one such as 2001-01-31 or 2001-01-31T18:30:00+01:00"
	return fmt.Errorf("%.80q is no time: %s", text, s.advice(remedy, "Format.TimeLayout"))
}

// advice returns a remedy, and adds another by a setting if the reader has settings.
func (s Times) advice(remedy, setting string) string {
	if s.ofFormat {
		return remedy + ", or set " + setting
	}
	return remedy
}

// unixUnit returns the unit that a layout names; 0 for a layout of package time.
func unixUnit(layout string) time.Duration {
	switch layout {
	case "unix":
		return time.Second
	case "unixmilli":
		return time.Millisecond
	case "unixmicro":
		return time.Microsecond
	case "unixnano":
		return time.Nanosecond
	}
	return 0
}

// unixTime reads a number of units since 1970, with or without a fraction, if the year has four digits.
func unixTime(text string, unit time.Duration) (time.Time, bool) {
	whole, fraction, _ := strings.Cut(text, ".")
	n, err := strconv.ParseInt(whole, 10, 64)
	if err != nil || !IsDigits("0"+fraction) {
		return time.Time{}, false
	}
	billionths, _ := strconv.ParseInt((fraction + "000000000")[:9], 10, 64)
	if whole[0] == '-' {
		billionths = -billionths
	}
	perSecond := int64(time.Second / unit)
	t := time.Unix(n/perSecond, n%perSecond*int64(unit)+billionths/perSecond).UTC()
	return t, math.Abs(float64(n/perSecond)) < 1e12 && t.Year() >= 0 && t.Year() <= 9999
}

// number reads a time that is one long number. The range of years is so narrow that only one unit fits.
func (s Times) number(text, whole string) (time.Time, error) {
	if unixUnit(s.layout) != 0 {
		return time.Time{}, s.contradicts(text)
	}
	if t, ok := parseAny(text, "20060102150405", "200601021504", "2006010215"); ok && t.Year() >= 1970 && t.Year() < 2100 {
		if len(whole) == len("2006010215") {
			advice := s.advice("write it as in RFC 3339", `Format.TimeLayout to "unix" or "2006010215"`)
			return time.Time{}, fmt.Errorf("%.80q may be a Unix time or a date with its hour: %s", text, advice)
		}
		return s.placed(text, t)
	}
	for unit := time.Second; unit > 0; unit /= 1000 {
		if t, ok := unixTime(text, unit); ok && t.Year() >= 1980 && t.Year() <= 2064 {
			return t, nil
		}
	}
	return time.Time{}, s.noTime(text)
}

// words reads a date, which a time of day and a zone may follow.
func (s Times) words(text string) (time.Time, error) {
	if strings.IndexByte(text, 'T') == len("20060102") {
		if t, ok := parseAny(text, "20060102T150405Z0700", "20060102T150405"); ok {
			return s.placed(text, t)
		}
	}
	date, clock, zone := splitTime(text)
	day, err := s.date(text, date)
	if err != nil {
		return day, err
	}
	for _, offset := range []string{"", "Z07:00", "Z0700", "Z07"} {
		for _, layout := range []string{"15:04:05", "15:04", "3:04:05PM", "3:04PM"} {
			t, ok := parseAny(clock, layout+offset)
			if !ok {
				continue
			}
			if t = onDay(day, t, t.Location()); offset != "" {
				return t, nil
			}
			return s.place(text, t, zone)
		}
	}
	return time.Time{}, s.noTime(text)
}

// splitTime returns the parts of a time in capitals. The clock includes its offset, and zone is an abbreviation.
func splitTime(text string) (date, clock, zone string) {
	text, _, _ = strings.Cut(strings.ToUpper(strings.Join(strings.Fields(text), " ")), " M=") // Go prints its monotonic clock there
	start := strings.IndexByte(text, ':')
	if start >= 0 {
		start = strings.LastIndexAny(text[:start], "T ,")
	}
	if start < 0 {
		return text, "0:00", ""
	}
	date, words := text[:start], strings.Fields(strings.TrimLeft(text[start:], "T,"))
	last := len(words) - 1
	switch {
	case last > 0 && len(words[last]) == len("2006") && IsDigits(words[last]) &&
		!strings.HasSuffix(words[last-1], "+") && !strings.HasSuffix(words[last-1], "-"):
		date, words = date+" "+words[last], words[:last] // as the command date prints it
	case last > 1 && len(words[last]) > 1 && strings.HasPrefix(words[last-1], words[last]) && strings.ContainsAny(words[last][:1], "+-"):
		words = words[:last] // Go prints the offset twice for a zone without a name
	}
	clock = strings.Join(words, "")
	zone = clock[len(strings.TrimRight(clock, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")):]
	if strings.HasPrefix(zone, "AM") || strings.HasPrefix(zone, "PM") {
		zone = zone[2:]
	}
	if len(zone) < len("UTC") {
		zone = ""
	}
	return date, strings.TrimSuffix(clock, zone), zone
}

// date reads the date of a text. If day and month are numbers before the year, the layout decides their order.
func (s Times) date(text, date string) (time.Time, error) {
	words := strings.Fields(strings.ReplaceAll(strings.ReplaceAll(date, ",", " "), "/", "-"))
	if len(words) > 1 && slices.ContainsFunc([]string{"MONDAY", "TUESDAY", "WEDNESDAY", "THURSDAY", "FRIDAY", "SATURDAY", "SUNDAY"},
		func(name string) bool { return words[0] == name || words[0] == name[:3] }) {
		words = words[1:]
	}
	date = strings.Join(words, " ")
	if t, ok := parseAny(date, "2006-1-2", "2006.1.2", "20060102", "2 Jan 2006", "2-Jan-2006", "2 January 2006", "Jan 2 2006", "January 2 2006", "2006 Jan 2"); ok {
		return t, nil
	}
	dayFirst, fitsDayFirst := parseAny(date, "2.1.2006", "2-1-2006")
	monthFirst, fitsMonthFirst := parseAny(date, "1.2.2006", "1-2-2006")
	year, month, day := s.order()
	ordered := min(month, day) >= 0 && (year < 0 || year > max(month, day))
	if strings.Contains(date, ".") && !strings.Contains(s.sample, "11.22") { // dots mean that the day comes first
		fitsMonthFirst, ordered = false, false
	}
	switch {
	case !fitsDayFirst && !fitsMonthFirst:
		return time.Time{}, s.noTime(text)
	case ordered && day < month && fitsDayFirst:
		return dayFirst, nil
	case ordered && month < day && fitsMonthFirst:
		return monthFirst, nil
	case ordered:
		return time.Time{}, s.contradicts(text)
	case !fitsMonthFirst:
		return dayFirst, nil
	case !fitsDayFirst || dayFirst.Equal(monthFirst):
		return monthFirst, nil
	}
	advice := s.advice("write the year first", "Format.TimeLayout")
	return time.Time{}, fmt.Errorf("%.80q may begin with the day or the month: %s", text, advice)
}

// placed gives a time a zone, unless its text has an offset.
func (s Times) placed(text string, t time.Time) (time.Time, error) {
	if t.Location() != noZone {
		return t, nil
	}
	return s.place(text, t, "")
}

// place returns the one instant at which the location shows a wall clock, under an abbreviation if that is not empty.
func (s Times) place(text string, wall time.Time, zone string) (time.Time, error) {
	utc := onDay(wall, wall, time.UTC)
	if zone == "UTC" || zone == "GMT" || zone == "" && s.location == nil {
		return utc, nil
	}
	var found []time.Time
	if s.location != nil {
		for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} { // a change of the clocks lies between them
			_, offset := utc.Add(near).In(s.location).Zone()
			t := utc.Add(-time.Duration(offset) * time.Second).In(s.location)
			if name, there := t.Zone(); there == offset && (zone == "" || strings.EqualFold(name, zone)) && !slices.ContainsFunc(found, t.Equal) {
				found = append(found, t)
			}
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) == 0 && zone != "":
		advice := s.advice("write an offset", "Format.Location to a place with that zone")
		return time.Time{}, fmt.Errorf("%.80q: the offset of %.20s is not known: %s", text, zone, advice)
	}
	return time.Time{}, fmt.Errorf("%.80q occurs %d times in %v, since the clocks change then: write it with an offset", text, len(found), s.location)
}

func onDay(day, clock time.Time, zone *time.Location) time.Time {
	return time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), zone)
}

func parseAny(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, text, noZone); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
