package calendar

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"
)

// The parser's own Next returns both instants of a time that the clocks show twice, and moves a skipped
// one by the length of the gap. So it only ever sees UTC, which stands for the reading of a wall clock,
// and this file maps readings to instants.

// dialect is that of crontab(5), with L for the last day of a month, and with steps that are as large
// as their range, such as */60. Stored schedules depend on it.
const dialect = cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow |
	cron.DowOrDom | cron.StepWildcard | cron.DomL | cron.DSTSkip | cron.LenientSteps

// searchYears exceeds the 40 years that may lie between two Sundays on 29 February.
const searchYears = 50

// plainForm returns the five fields for which a nickname stands. Any other text stays.
func plainForm(text string) string {
	return cmp.Or(map[string]string{
		"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
		"@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
	}[strings.TrimSpace(text)], text)
}

// parseLine takes five fields, or a nickname.
func parseLine(text string) (*cron.SpecSchedule, error) {
	fields, err := parseCron(plainForm(text))
	if err != nil {
		return nil, err
	}
	return fields, checkSteps(text)
}

// checkSteps refuses a step that is larger than its field, such as */90. Other crons take that, but run it
// every hour, which its author did not mean.
func checkSteps(text string) error {
	sizes := []int{60, 24, 31, 12, 7}
	for i, field := range strings.Fields(text) {
		for item := range strings.SplitSeq(field, ",") {
			_, digits, _ := strings.Cut(item, "/")
			if step, _ := strconv.Atoi(digits); step > sizes[i] {
				return fmt.Errorf("its step %d is more than the %d values of its field: use Every", step, sizes[i])
			}
		}
	}
	return nil
}

func parseCron(text string) (*cron.SpecSchedule, error) {
	if strings.Contains(text, "=") {
		return nil, errors.New("name its zone in the field Zone")
	}
	if len(strings.Fields(text)) != 5 {
		return nil, errors.New("want five fields: minute, hour, day of the month, month and day of the week; " +
			"or a nickname such as @daily")
	}
	parsed, err := cron.MustNewParser(dialect).WithMaxSearchYears(searchYears).Parse(text)
	if err != nil {
		return nil, err
	}
	fields := parsed.(*cron.SpecSchedule) // the dialect has no other
	fields.Location = time.UTC

	// A field such as "," is empty, and the search would try each minute of all those years.
	if fields.Minute == 0 || fields.Hour == 0 || fields.Next(time.Unix(0, 0)).IsZero() {
		return nil, errors.New("it is never due: name a date and a time that exist")
	}
	return fields, nil
}

// nextOfCron searches one period of the zone after the other. Within each, the offset is constant.
func (r *Rule) nextOfCron(after int64) int64 {
	for from := after + 1; ; {
		reading := r.fields.Next(time.UnixMilli(r.firstReading(from) - 1))
		at := max(reading.UnixMilli()-r.offset(from), from) // a skipped reading is due when its gap ends
		end := r.endOfPeriod(from)
		if at < end {
			return at
		}
		from = end
	}
}

// firstReading returns the earliest reading of the clock that can be due from an instant on.
func (r *Rule) firstReading(from int64) int64 {
	const allHours = 1<<24 - 1
	reading := from + r.offset(from)
	start, _ := r.Time(from).ZoneBounds()
	if start.IsZero() || r.fields.Hour&allHours == allHours {
		return reading // what is due in every hour keeps its pace while the clocks change
	}
	change := start.UnixMilli()
	reached := change + r.offset(change-1) // all earlier readings have had their turn
	if from == change {
		return reached
	}
	return max(reading, reached)
}

// endOfPeriod returns a later instant up to which the offset stays the same.
func (r *Rule) endOfPeriod(at int64) int64 {
	_, end := r.Time(at).ZoneBounds()
	switch {
	case end.IsZero():
		return math.MaxInt64
	case end.UnixMilli() <= at: // past a zone's table, package time ends a leap year one day early
		return at + time.Hour.Milliseconds()
	}
	return end.UnixMilli()
}

func (r *Rule) offset(at int64) int64 {
	_, seconds := r.Time(at).Zone()
	return int64(seconds) * 1000
}
