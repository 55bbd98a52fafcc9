package calendar_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/calendar"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func mustCompile(t *testing.T, line, zone string) *calendar.Rule {
	t.Helper()
	rule, fault := calendar.Compile(pending.Spec{Cron: line, Zone: zone})
	if fault != nil {
		t.Fatal(line, fault)
	}
	return rule
}

// Whatever the two times of day and the two zones, the new rule begins with the old one's next date.
func TestDailyRuleSucceedsAnotherOnItsNextDate(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 0))
	zones := []string{"", "Europe/Berlin", "Pacific/Kiritimati", "Pacific/Pago_Pago", "America/Havana"}
	draw := func() *calendar.Rule {
		return mustCompile(t, fmt.Sprint(dice.IntN(60), " ", dice.IntN(24), " * * *"), zones[dice.IntN(len(zones))])
	}
	for range 3000 {
		old, rule := draw(), draw()
		now := time.Date(2026, 1, 1, 0, dice.IntN(365*24*60), 30, 0, time.UTC).UnixMilli()
		next := old.Next(now)
		owed, first := old.Time(next), rule.Time(rule.Succeed(calendar.Former{Rule: old, Next: next}, now))
		if owed.Format(time.DateOnly) != first.Format(time.DateOnly) {
			t.Fatalf("at %v, the old rule is due at %v, and the new one at %v", time.UnixMilli(now).UTC(), owed, first)
		}
	}
}

// The model remembers each run. Whatever the changes, no date runs twice, no run is for a time before
// the schedule began, and no date is left out while its time is still to come.
func TestChangedRulesHandOverOnlyRealRuns(t *testing.T) {
	dice := rand.New(rand.NewPCG(2, 0))
	draw := func() *calendar.Rule { return mustCompile(t, fmt.Sprint("0 ", dice.IntN(24), " * * *"), "") }
	const hour, day = 3_600_000, 24 * 3_600_000
	for trial := range 2000 {
		began := time.Date(2026, 1, 1, dice.IntN(24), 30, 0, 0, time.UTC).UnixMilli()
		now, rule := began, draw()
		old := calendar.Former{Rule: rule, Since: rule.Begin(now), Next: rule.Next(now)}
		ran := map[int64]bool{}
		for range 8 {
			now += dice.Int64N(6) * hour
			for ; old.Next <= now; old.Next = rule.Next(old.Next) {
				ran[old.Next/day] = true
			}
			rule = draw()
			first := rule.Succeed(old, now)
			leftOut := first > rule.Next(now) && !ran[rule.Next(now)/day]
			gap := first/day-1 > began/day && !ran[first/day-1]
			if ran[first/day] || first < began || leftOut || gap {
				t.Fatalf("trial %d, begun at %v: at %v the next run is at %v, after runs on the days %v",
					trial, rule.Time(began), rule.Time(now), rule.Time(first), ran)
			}
			old = calendar.Former{Rule: rule, Since: rule.Inherit(old, first, now), Next: first}
		}
	}
}

func TestCommonLinesMeanTheirPlainForms(t *testing.T) {
	for line, plain := range map[string]string{
		"*/60 * * * *": "0 * * * *", "0 */24 * * *": "0 0 * * *", "0 0 1 */12 *": "0 0 1 1 *", "0 0 * * */7": "0 0 * * 0",
		"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * SUN",
		"@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
	} {
		got, want := mustCompile(t, line, "Europe/Berlin"), mustCompile(t, plain, "Europe/Berlin")
		for at, i := time.Date(2026, 3, 28, 9, 0, 0, 0, time.UTC).UnixMilli(), 0; i < 30; at, i = want.Next(at), i+1 {
			if got.Next(at) != want.Next(at) {
				t.Fatalf("%s after %v: got %v", line, got.Time(at), got.Time(got.Next(at)))
			}
		}
	}
}
