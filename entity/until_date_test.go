//go:build slow

package entity_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Each method waits in vain. The account's cents are minutes, and change in the minutes 1 and 2.
func TestUntilDateFollowsTheStateAndNotTheClock(t *testing.T) {
	midnight := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // when a bubble begins
	inState := func(a *Account) time.Time { return midnight.Add(time.Duration(a.Cents) * time.Minute) }
	for name, c := range map[string]struct {
		date  func(*entity.Turn, *Account) time.Time
		moves int
		want  time.Duration
	}{
		"later":   {func(_ *entity.Turn, a *Account) time.Time { return inState(a) }, 5, 20 * time.Minute},
		"earlier": {func(_ *entity.Turn, a *Account) time.Time { return inState(a) }, -3, 4 * time.Minute},
		"into the past": {
			func(_ *entity.Turn, a *Account) time.Time { return inState(a) }, -60, time.Minute,
		},
		"later, after a look at the clock": {func(t *entity.Turn, a *Account) time.Time {
			t.Now()
			return inState(a)
		}, 5, 20 * time.Minute},
		"from now": {
			func(t *entity.Turn, _ *Account) time.Time { return t.Now().Add(time.Hour) }, 1, time.Hour,
		},
		"the next full hour": {
			func(t *entity.Turn, _ *Account) time.Time { return t.Now().Truncate(time.Hour).Add(time.Hour) }, 1, time.Hour,
		},
		"zero": {func(*entity.Turn, *Account) time.Time { return time.Time{} }, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				app := stepsApp(nil, repertoire{"wait": func(t *entity.Turn, a *Account, _ string) (string, error) {
					err := t.UntilDate(false, c.date(t, a))
					a.Results = append(a.Results, err.Error(), t.Now().Sub(midnight).Truncate(time.Minute).String())
					return "", nil
				}}, entity.Applies[credit]())
				b.open(app)
				b.do(entity.Telling("a", credit{10}))
				b.sendAll(entity.Telling("a", act{Name: "wait"}))
				for range 2 {
					pass(time.Minute)
					b.do(entity.Telling("a", credit{c.moves}))
					pass(time.Second)
					b.restart(app, 0)
				}
				pass(2 * time.Hour)
				b.wantResults("a", entity.ErrTimeout.Error()+", "+c.want.String())
			})
		})
	}
}

func TestUntilDateThatReadsTheClockFindsItsNextDate(t *testing.T) {
	midnight := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	inBubble(t, func(t *testing.T, b *branch) {
		end := func(t *entity.Turn, a *Account) (string, error) {
			a.Results = append(a.Results, t.Now().Sub(midnight).Truncate(time.Minute).String())
			return "", nil
		}
		b.open(stepsApp(nil, repertoire{
			"phases": func(t *entity.Turn, a *Account, _ string) (string, error) {
				if starts := midnight.Add(10 * time.Minute); t.Now().Before(starts) {
					_ = t.UntilDate(false, starts)
				} else {
					_ = t.UntilDate(false, t.Now().Add(time.Hour))
				}
				return end(t, a)
			},
			"renew": func(t *entity.Turn, a *Account, _ string) (string, error) {
				t.Now()
				_ = t.UntilDate(false, midnight.Add(time.Duration(1+a.Cents)*time.Hour))
				a.Cents++
				return end(t, a)
			},
		}))
		renew := entity.Telling("b", act{Name: "renew"})
		b.sendAll(entity.Telling("a", act{Name: "phases"}), renew, renew)
		pass(3 * time.Hour)
		b.wantResults("a", "1h10m0s")
		b.wantResults("b", "1h0m0s, 2h0m0s")
	})
}
