//go:build slow

package entity_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// deliveryTimes returns 09:00 before summer time: in Berlin, and with only the offset. The second has the bytes
// that releases up to v0.8.0 wrote for both.
func deliveryTimes(t *testing.T) (named, fixed time.Time) {
	t.Helper()
	berlin, err := time.LoadLocation("Europe/Berlin")
	must(t, err)
	named = time.Date(2026, time.March, 25, 9, 0, 0, 0, berlin)
	return named, named.In(time.FixedZone("", 3600))
}

const (
	weekLaterInBerlin = "2026-04-01T09:00:00+02:00"
	weekLaterAtOffset = "2026-04-01T09:00:00+01:00"
)

func weekAfter(at time.Time) string { return at.AddDate(0, 0, 7).Format(time.RFC3339) }

type (
	// planDelivery writes the time a week after its own, and answers with its own.
	planDelivery struct {
		At   time.Time
		Note string
	}
	// bookCourier is a call whose result is its time.
	bookCourier struct{ At time.Time }
)

func (c planDelivery) Answer(_ *entity.Turn, a *Account) (time.Time, error) {
	a.Results = append(a.Results, weekAfter(c.At))
	return c.At, nil
}

func (c planDelivery) Apply(t *entity.Turn, a *Account) error {
	_, err := c.Answer(t, a)
	return err
}

func (bookCourier) Done(*entity.Turn, *Account, time.Time, error) {}

// deliveryApp passes the id of each call to a function.
func deliveryApp(all repertoire, called func(id string)) bankApp {
	book := func(_ context.Context, id string, c bookCourier) (time.Time, error) {
		called(id)
		return c.At, nil
	}
	return stepsApp(nil, all, entity.Answers[planDelivery](), entity.Calls(book, entity.CallLimits{}))
}

func TestRepliesResultsAndTimersKeepTheirZone(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		named, _ := deliveryTimes(t)
		app := deliveryApp(repertoire{"plan": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			booked, _ := entity.CallStep(t, bookCourier{named}).Stays().Wait()
			planned, _ := entity.AskStep(t, "b", planDelivery{At: booked}).Stays().Wait()
			entity.SendAfter(t, time.Hour, "b", planDelivery{At: planned})
			return weekAfter(planned), nil
		}}, func(string) {})
		b.open(app)
		want(t, "the answer", b.begin("a", act{Name: "plan"})(), weekLaterInBerlin)
		b.restart(app, time.Minute)
		pass(time.Hour)
		b.wantResults("b", weekLaterInBerlin+", "+weekLaterInBerlin)
	})
}

func TestRetryMatchesARequestThatWasStoredWithoutItsZone(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		named, fixed := deliveryTimes(t)
		b.open(deliveryApp(nil, nil))
		for _, at := range []time.Time{fixed, named} {
			must(t, entity.TellOnce(t.Context(), b.in, sheaf.Once{ID: "first"}, "a", planDelivery{At: at}))
		}
		b.wantResults("a", weekLaterAtOffset)
	})
}

func TestMethodFollowsAStepThatWasStoredWithoutItsZone(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		named, fixed := deliveryTimes(t)
		calls := make(chan string, 2)
		appWith := func(at time.Time) bankApp {
			return deliveryApp(repertoire{"book": func(t *entity.Turn, a *Account, _ string) (string, error) {
				booked, _ := entity.CallStep(t, bookCourier{at}).Stays().Wait()
				a.Results = append(a.Results, weekAfter(booked))
				return "", t.Sleep(time.Hour)
			}}, func(id string) { calls <- id })
		}
		b.open(appWith(fixed))
		b.begin("a", act{Name: "book"})
		b.restart(appWith(named), time.Minute)
		pass(time.Hour)
		b.wantResults("a", weekLaterAtOffset)
		want(t, "calls", len(calls), 1)
	})
}

func TestIDOfACallDoesNotDependOnAZone(t *testing.T) {
	named, fixed := deliveryTimes(t)
	for way, book := range map[string]func(*entity.Turn, bookCourier){
		"call": func(t *entity.Turn, c bookCourier) { entity.Call(t, c) },
		"step": func(t *entity.Turn, c bookCourier) { _, _ = entity.CallStep(t, c).Stays().Wait() },
	} {
		var ids []string
		for _, at := range []time.Time{fixed, named} {
			inBubbleAlone(t, func(t *testing.T, b *branch) {
				b.open(deliveryApp(repertoire{"book": func(t *entity.Turn, _ *Account, _ string) (string, error) {
					book(t, bookCourier{at})
					return "", nil
				}}, func(id string) { ids = append(ids, id) }))
				must(t, entity.TellOnce(t.Context(), b.in, sheaf.Once{ID: "first"}, "a", act{Name: "book"}))
				pass(time.Minute)
			})
		}
		if len(ids) != 2 || ids[0] != ids[1] {
			t.Errorf("%s: got the ids %q, want the same one twice", way, ids)
		}
	}
}

func TestJSONOfACommandKeepsItsZone(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		named, _ := deliveryTimes(t)
		const text = "2026-03-25T09:00:00+01:00"
		lineOf := func(note string) string {
			line, err := json.Marshal(entity.Telling("a", planDelivery{At: named, Note: note}))
			must(t, err)
			return string(line)
		}
		line := lineOf("door")
		wantIn(t, "the line", line, `"Fields":{"At":"`+text+`","Note":"door"},"Zones":{"`+text+`":"Europe/Berlin"}}`)

		b.open(deliveryApp(nil, nil))
		for i, line := range []string{
			line,
			strings.Replace(line, "door", "gate", 1),
			strings.Replace(line, `"Fields"`, `"Version":0,"Fields"`, 1),
			lineOf(text), // Zones cannot tell the note from the time
		} {
			var e entity.Event
			must(t, json.Unmarshal([]byte(line), &e))
			b.do(e)
			want(t, fmt.Sprint("line ", i), b.account("a").Results[i], weekLaterInBerlin)
		}
	})
}
