//go:build slow

package sheaftest_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// numbered starts a step with a number, or else with the time of its turn. It counts its runs.
type numbered struct {
	number int
	runs   *int
}

func (c numbered) Apply(t *entity.Turn, _ *Account) error {
	*c.runs++
	if c.number == 0 {
		c.number = int(t.Now().Add(time.Hour).Unix())
	}
	_, err := entity.TellStep(t, "bob", credit{c.number}).Stays().Wait()
	return err
}

// runRow reports in its clean-up whether the method has run again after the end of its test.
func runRow(t *testing.T, number int, wantsCheck bool) {
	runs, runsOfRow := 0, 0
	t.Cleanup(func() { equal(t, "the clock was checked", runs > runsOfRow, wantsCheck) })
	_, err := sheaftest.NewEntity[Account](t, bank(fakeMail), "ann").Run(numbered{number, &runs}.Apply)
	succeeds(t, err)
	runsOfRow = runs
}

// This takes two seconds of real time, since a bubble checks every turn.
func TestTableChecksTheClockOnceForFixedNumbersAndOnceForCurrentTimes(t *testing.T) {
	sheaftest.ForgetClockChecks()
	for i, row := range []struct {
		number     int
		wantsCheck bool
	}{
		{4242, false},
		{4242424242, true},
		{5555555555, false},
		{0, true},
		{0, false},
		{4242424242, false},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) { runRow(t, row.number, row.wantsCheck) })
	}
	synctest.Test(t, func(t *testing.T) { runRow(t, 0, true) })
}

func TestCurrentTimeIsKnownInItsUsualForms(t *testing.T) {
	now := time.Date(2031, 5, 6, 7, 8, 9, 0, time.UTC)
	for value, isCurrent := range map[string]bool{
		fmt.Sprint(now.Unix()):                   true,
		fmt.Sprint(now.UnixMilli() + 999):        true,
		fmt.Sprint(now.AddDate(0, 1, 0).Unix()):  true,
		"12:38:09":                               true,
		"20310506070809":                         true,
		fmt.Sprint(now.Unix() - 7):               false,
		fmt.Sprint(now.AddDate(70, 0, 0).Unix()): false,
		"07:08:00":                               false,
		"123456789":                              false,
	} {
		equal(t, value, sheaftest.ShowsClock(value, now), isCurrent)
	}
}
