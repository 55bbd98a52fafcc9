//go:build slow

package sheaftest_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// The manual quotes these two.
type (
	subscribe  struct{}
	monthlyFee struct{ Cents int }
)

func (subscribe) Apply(t *entity.Turn, _ *Account) error {
	monthly := entity.Schedule{Cron: "0 0 1 * *", Zone: "Europe/Berlin", CatchUp: 12}
	return entity.Repeat(t, "fee", monthly, monthlyFee{Cents: 300})
}

func (c monthlyFee) Apply(t *entity.Turn, a *Account) error {
	if a.Cents < c.Cents {
		return errFunds // the next month still has its run
	}
	due, _ := t.Due()
	a.Cents -= c.Cents
	a.Paid = append(a.Paid, due)
	return nil
}

func subscriptions() bankApp {
	return entity.NewApp[kinds]("bank", entity.Applies[subscribe](), entity.Applies[monthlyFee]())
}

func TestEntityShowsItsSchedules(t *testing.T) {
	t.Parallel()
	ann := sheaftest.NewEntity[Account](t, subscriptions(), "ann")
	monthly := entity.Schedule{Cron: "0 0 1 * *", Zone: "Europe/Berlin", CatchUp: 12}
	repeated := []sheaftest.Repeated{{Name: "fee", Schedule: monthly, Command: monthlyFee{300}}}
	did, _ := ann.Run(subscribe{}.Apply)
	equal(t, "the effects", did, sheaftest.Effects{Repeated: repeated})
	did, _ = ann.Run(subscribe{}.Apply)
	equal(t, "those of the same again", did, sheaftest.Effects{})

	ann.State.Cents = 1000
	may := time.Date(2026, time.May, 1, 0, 0, 0, 0, time.UTC)
	_, err := ann.RunDue(may, 0, monthlyFee{Cents: 300}.Apply)
	if err != nil || !ann.State.Paid[0].Equal(may) {
		t.Errorf("got %+v and %v", ann.State, err)
	}

	did, _ = ann.Run(func(t *entity.Turn, _ *Account) error {
		t.StopRepeat("fee")
		return nil
	})
	equal(t, "the cancelled", did.Cancelled, []any{monthlyFee{300}})
}

type (
	setChime struct{ Schedule entity.Schedule }
	chime    struct{}
	chimed   struct {
		ID, Due string
		Missed  int
		Minute  int64 // in which it has run
	}
)

var chimes = sheaf.NewOutput[chimed]("chimes")

func (c setChime) Apply(t *entity.Turn, _ *Account) error {
	return entity.Repeat(t, "chime", c.Schedule, chime{})
}

func (chime) Apply(t *entity.Turn, _ *Account) error {
	due, missed := t.Due()
	entity.Emit(t, chimes, chimed{t.ID(), due.Format(time.RFC3339), missed, t.Now().Unix() / 60})
	return nil
}

// watchman is the oracle of a schedule. He has no parser, and looks at a wall clock every quarter of an hour.
type watchman struct {
	cron    string
	hourly  bool
	matches func(reading time.Time) bool
}

func watchmen() []watchman {
	at := func(hour, minute int) func(time.Time) bool {
		return func(r time.Time) bool { return r.Hour() == hour && r.Minute() == minute }
	}
	weekly := func(day time.Weekday, hour, minute int) func(time.Time) bool {
		return func(r time.Time) bool { return r.Weekday() == day && at(hour, minute)(r) }
	}
	return []watchman{
		{"0 0 * * *", false, at(0, 0)},                          // Santiago skips it
		{"30 23 * * SAT", false, weekly(time.Saturday, 23, 30)}, // Santiago shows it twice
		{"15 2 * * 0", false, weekly(time.Sunday, 2, 15)},       // Berlin does both, Lord Howe skips it
		{"45 1 * * 7", false, weekly(time.Sunday, 1, 45)},       // Lord Howe shows it twice
		{"30 * 26 3,10 *", true, func(r time.Time) bool {
			return r.Minute() == 30 && r.Day() == 26 && (r.Month() == time.March || r.Month() == time.October)
		}},
	}
}

// times returns when he rings: whenever the clock has reached or passed a reading for the first time.
func (w watchman) times(from, to time.Time) (all []time.Time) {
	const step = 15 * time.Minute
	read := func(at time.Time) time.Time {
		return time.Date(at.Year(), at.Month(), at.Day(), at.Hour(), at.Minute(), 0, 0, time.UTC)
	}
	highest := read(from)
	for at := from.Add(step); at.Before(to); at = at.Add(step) {
		rings := w.hourly && w.matches(read(at))
		for !w.hourly && highest.Before(read(at)) {
			highest = highest.Add(step)
			rings = rings || w.matches(highest)
		}
		if rings {
			all = append(all, at)
		}
	}
	return all
}

// runsOf returns the runs of a schedule with some times, if nothing runs between down and up.
func runsOf(s entity.Schedule, times []time.Time, down, up time.Time) (all []chimed) {
	keep := map[int]int{-1: 0, 0: 1, 2: 2}[s.CatchUp]
	missed := 0
	for i, due := range times {
		ran := due
		if due.After(down) && due.Before(up) {
			if i+keep < len(times) && times[i+keep].Before(up) {
				missed++
				continue
			}
			ran = up
		}
		all = append(all, chimed{fmt.Sprint(s), due.Format(time.RFC3339), missed, ran.Unix() / 60})
		missed = 0
	}
	return all
}

func TestYearOfSchedulesInThreeZonesThroughAnOutage(t *testing.T) {
	slowtest.Mark(t, "it seals thousands of epochs")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begin := time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC)
		down := time.Date(2025, time.March, 28, 12, 5, 0, 0, time.UTC) // Berlin's clocks change meanwhile
		up, end := down.Add(72*time.Hour), begin.AddDate(1, 0, 0).Add(5*time.Minute)
		<-time.After(time.Until(begin))
		sink := &sheaftest.Sink[chimed]{}
		app := entity.NewApp[kinds]("tower", entity.Applies[setChime](), entity.Applies[chime]())
		app.Outputs = []sheaf.Outlet{chimes.To(sink)}
		c := sheaftest.NewCluster(t, app, 2)

		want := map[string][]chimed{}
		for _, name := range []string{"Europe/Berlin", "America/Santiago", "Australia/Lord_Howe"} {
			zone, err := time.LoadLocation(name)
			if err != nil {
				t.Fatal(err)
			}
			for _, w := range watchmen() {
				times := w.times(begin.In(zone), end)
				for _, catchUp := range []int{-1, 0, 2} {
					s := entity.Schedule{Cron: w.cron, Zone: name, CatchUp: catchUp}
					c.Send(entity.Telling(fmt.Sprint(s), setChime{s}))
					want[fmt.Sprint(s)] = runsOf(s, times, down, up)
				}
			}
		}

		c.Skip(time.Until(down))
		c.Crash(0)
		c.Crash(1)
		<-time.After(time.Until(up))
		c.Start(0)
		c.Start(1)
		c.Skip(time.Until(end))
		got := map[string][]chimed{}
		for _, m := range sink.All() {
			got[m.Value.ID] = append(got[m.Value.ID], m.Value)
		}
		for id, runs := range want {
			equal(t, id, got[id], runs)
		}
	})
}
