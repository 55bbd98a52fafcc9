package lenient_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/lenient"
)

type series[T any] struct{ At []T }

// minute returns the nth time of a line.
func minute(n int) time.Time { return time.Date(2024, 3, 15, 10, n, 0, 0, time.UTC) }

// lineOf returns a series of times that are not in RFC 3339.
func lineOf(times int) []byte {
	all := make([]string, times)
	for i := range all {
		all[i] = minute(i).Format(`"2006-01-02 15:04"`)
	}
	return []byte(`{"at":[` + strings.Join(all, ",") + `]}`)
}

func TestLineMayHaveAnyNumberOfTimes(t *testing.T) {
	t.Run("times", wantAnyNumber[time.Time])
	t.Run("each with a method", wantAnyNumber[struct{ time.Time }])
	t.Run("each with a method for text", wantAnyNumber[textTime])
}

// textTime has no method UnmarshalJSON.
type textTime struct{ at time.Time }

func (t textTime) Equal(other time.Time) bool { return t.at.Equal(other) }

func (t *textTime) UnmarshalText(text []byte) error { return t.at.UnmarshalText(text) }

func wantAnyNumber[T interface{ Equal(time.Time) bool }](t *testing.T) {
	// Allocations stand for the work, since they do not depend on the machine.
	costOfOne := func(times int) float64 {
		line := lineOf(times)
		return testing.AllocsPerRun(1, func() {
			got, err := lenient.Record[series[T]](t.Context(), line)
			if err != nil || len(got.At) != times {
				t.Fatalf("got %d of %d times, and %v", len(got.At), times, err)
			}
			for i, at := range got.At {
				if !at.Equal(minute(i)) {
					t.Fatalf("time %d is %v, want %v", i, at, minute(i))
				}
			}
		}) / float64(times)
	}
	if few, many := costOfOne(33), costOfOne(10_000); many > 2*few {
		t.Errorf("a time costs %.0f allocations among 10,000, and %.0f among 33", many, few)
	}
}

// visit has a method that leaves its fields to package json.
type visit struct {
	Note  string
	At    []time.Time
	Count int
}

func (v *visit) UnmarshalJSON(text []byte) error {
	type fields visit
	return json.Unmarshal(text, (*fields)(v))
}

func TestMethodOfTheProgramGetsTimesAndIntegersAsItExpects(t *testing.T) {
	const text = `{"note":"2024-03-15 10:00","at":["2024-03-15 10:00"],"count":2.0}`
	got, err := lenient.Record[visit](t.Context(), []byte(text))
	if err != nil || got.Note != "2024-03-15 10:00" || !got.At[0].Equal(minute(0)) || got.Count != 2 {
		t.Errorf("got %+v and %v", got, err)
	}
	for times, want := range map[int]string{33: "<nil>", 100: "<nil>", 101: "more than 100 times"} {
		if _, err := lenient.Record[visit](t.Context(), lineOf(times)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%d times: got %v, want %s", times, err, want)
		}
	}
}

func TestErrorAfterOtherTimesHasItsColumn(t *testing.T) {
	r := lenient.NewReader(lenient.Times{})
	for text, want := range map[string]int{
		`{"at":["14.3.2024","1/2/2024"]}`:   20,
		`{"at":["14.3.2024"],"count":true}`: 32,
	} {
		type fields visit
		_, byMethod := lenient.Decode[visit]([]byte(text), r)
		_, plain := lenient.Decode[fields]([]byte(text), r)
		for _, bad := range []*lenient.Error{byMethod, plain} {
			if bad == nil || bad.Column != want {
				t.Errorf("%s: got %+v, want column %d", text, bad, want)
			}
		}
	}
}
