//go:build slow

package sheaftest_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	diaries struct{ Diary *Diary }
	Diary   struct{}

	// jot appends a line, and keeps the newest so many. With 0 it deletes the diary, and below that it fails.
	jot struct {
		Text string
		Keep entity.Seq
	}
)

var (
	diaryLines = entity.NewCollection[Diary, entity.Seq, string]("lines") //nolint:gochecknoglobals // it holds no rows
	errBlot    = errors.New("a blot")
)

func (c jot) Apply(t *entity.Turn, _ *Diary) error {
	diaryLines.Trim(t, entity.Append(t, diaryLines, c.Text)+1-c.Keep)
	if c.Keep == 0 {
		t.Delete()
	}
	if c.Keep < 0 {
		return errBlot
	}
	return nil
}

func diaryApp() sheaf.App[string, entity.Event, entity.State[diaries]] {
	return entity.NewApp[diaries]("diaries", diaryLines.Part(), entity.Applies[jot]())
}

func anyJot(r *rand.Rand) entity.Event {
	return entity.Telling(fmt.Sprint(r.IntN(2)), jot{strings.Repeat("x", r.IntN(2000)), entity.Seq(r.IntN(20))})
}

func someJots() (all []entity.Event) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		all = append(all, anyJot(r))
	}
	return append(all, entity.Telling("0", jot{"last", 9}), entity.Telling("1", jot{"last", 9}))
}

func TestEntityKeepsItsRowsBetweenTurns(t *testing.T) {
	t.Parallel()
	diary := sheaftest.NewEntity[Diary](t, diaryApp(), "ann")
	run := func(c jot, want error) {
		t.Helper()
		if _, err := diary.Run(c.Apply); !errors.Is(err, want) {
			t.Fatalf("%v: got %v, want %v", c, err, want)
		}
	}
	for i := range 5000 {
		run(jot{fmt.Sprint("line ", i+1), 4000}, nil)
	}
	run(jot{"undone", -1}, errBlot)
	if got := sheaftest.Rows(diary, diaryLines); len(got) != 4000 || got[1001] != "line 1001" || got[5000] != "line 5000" {
		t.Errorf("got %d rows from %q to %q, want the lines 1001 to 5000", len(got), got[1001], got[5000])
	}
	run(jot{}, nil)
	run(jot{"anew", 9}, nil)
	if got := sheaftest.Rows(diary, diaryLines); len(got) != 1 || got[1] != "anew" {
		t.Errorf("after a deletion: got %v, want one new row", got)
	}
}

func TestStatesWithRowsAreTheSameInEachRun(t *testing.T) {
	t.Parallel()
	var runs [2]map[string]entity.State[diaries]
	for i := range runs {
		synctest.Test(t, func(t *testing.T) {
			app := diaryApp()
			keys := sheaf.NewResult("keys",
				func(n *int, _ string, _ *entity.State[diaries]) { *n++ }, func(n *int, m int) { *n += m })
			app.Outputs = append(app.Outputs, keys.To(sheaf.SinkFunc[int](func(context.Context, sheaf.Messages[int]) error {
				return nil
			})))
			c := sheaftest.NewCluster(t, app, 2)
			c.Send(someJots()...)
			c.Crash(i)
			c.Check() // also compares the result, which must count no page
			runs[i] = c.States()
		})
	}
	if len(runs[0]) != 2 || !reflect.DeepEqual(runs[0], runs[1]) {
		t.Errorf("got %v and %v, want the same two entities", runs[0], runs[1])
	}
}

func TestRowsKeepTheLawsAndSurviveASimulation(t *testing.T) {
	t.Parallel()
	sheaftest.Laws(t, diaryApp(), anyJot, sheaftest.Runs(2))
	sheaftest.Simulate(t, diaryApp(), someJots(), sheaftest.Runs(3))
	sheaftest.Simulate(t, diaryApp(), someJots(), sheaftest.Runs(1), sheaftest.Members(3))
}

// planJots sets so many timers that most are rows. Their times are the same in each run.
type planJots struct{}

func (planJots) Apply(t *entity.Turn, _ *Diary) error {
	for hour := range 1000 {
		at := time.Date(2100, time.January, 1, hour, 0, 0, 0, time.UTC)
		entity.SendAfter(t, at.Sub(t.Now()), t.ID(), jot{"planned", 9})
	}
	return nil
}

func TestStatesHaveTheTimersThatAreRows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		app := entity.NewApp[diaries]("diaries", diaryLines.Part(), entity.Applies[jot](), entity.Applies[planJots]())
		c := sheaftest.NewCluster(t, app, 2)
		c.Send(entity.Telling("0", planJots{}), entity.Telling("1", planJots{}), entity.Telling("1", jot{"now", 9}))
		states := c.States()
		for key, s := range states {
			if got := strings.Count(s.Pending.String(), "Name:jot"); got != 1000 || s.Pending.Len() != 1000 {
				t.Errorf("%s lists %d timers and counts %d, want 1000", key, got, s.Pending.Len())
			}
		}
		if len(states) != 2 || states["Diary/0"].Rows != nil || states["Diary/1"].Rows == nil {
			t.Errorf("got %d states, want two, of which only one has a collection", len(states))
		}
		c.Check()
	})
}
