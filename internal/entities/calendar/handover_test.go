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
		owed, first := old.Time(next), rule.Time(rule.Succeed(old, next, now))
		if owed.Format(time.DateOnly) != first.Format(time.DateOnly) {
			t.Fatalf("at %v, the old rule is due at %v, and the new one at %v", time.UnixMilli(now).UTC(), owed, first)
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
			if got.Next(at) != want.Next(at) || want.Lenient {
				t.Fatalf("%s after %v: got %v", line, got.Time(at), got.Time(got.Next(at)))
			}
		}
	}
}
