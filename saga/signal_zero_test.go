package saga_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/quickjson"
	"github.com/sheaf-go/sheaf/saga"
)

// withValues starts a job that has values in the fields of its wait, and in one other.
func (l *lab) withValues(first ...saga.Step[Job]) {
	l.open(append(first, saga.Wait[Job]("go", time.Hour, "Cents", "Booking"))...)
	tell(l, start{Input: Job{Cents: 200, Note: "own", Booking: Booking{City: "Oslo", Room: "7"}}})
}

func valuesOf(j Job) string { return fmt.Sprintf("%d,%s,%s,%s", j.Cents, j.Note, j.City, j.Room) }

func TestSignalSetsTheFieldsThatItNames(t *testing.T) {
	for wanted, s := range map[string]signal{
		"0,own,Oslo,7":   {Fields: []string{"Cents"}},
		"200,own,Oslo,7": {Fields: []string{}},
		"5,own,Oslo,":    {Set: Job{Cents: 5}, Fields: []string{"Booking.Room"}},
		"200,own,Rome,":  {Set: Job{Booking: Booking{City: "Rome"}}, Fields: []string{"Booking"}},
	} {
		t.Run(wanted, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.withValues()
				wantText(t, try(l, signal{Step: "go"}), "leaves Cents zero")
				wantText(t, try(l, signal{Step: "go", Set: Job{Cents: 1}}), "leaves Booking.City zero")
				wantText(t, try(l, signal{Step: "go", Fields: []string{"Note"}}), "may not set the field Note")
				wantText(t, try(l, signal{Step: "go", Fields: []string{"Cent"}}), "may not set the field Cent")
				s.Step = "go"
				tell(l, s)
				want(t, "the fields", valuesOf(l.wantEnd(nil, "done")), wanted)
			})
		})
	}
}

func TestZeroOfASignalWinsOverTheCallThatRuns(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.set("a", slow)
		l.withValues(l.setting("a", func(j *Job) { j.Cents = 9 }))
		tell(l, signal{Step: "go", Fields: []string{"Cents"}})
		want(t, "the cents", l.wantEnd(nil, "done done").Cents, 0)
	})
}

func TestSignalInJSONSetsTheFieldsThatItHas(t *testing.T) {
	ways := map[string]func(*lab, string) error{
		"HTTP": func(l *lab, text string) error {
			r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text))
			r.SetPathValue("id", "1")
			r.Header.Set("Content-Type", "application/json")
			w := httptest.NewRecorder()
			web.Tell[signal](l.in, web.Config[entity.Event]{}).ServeHTTP(w, r)
			if w.Code >= http.StatusBadRequest {
				return fmt.Errorf("%d: %s", w.Code, w.Body)
			}
			return nil
		},
		"connector": func(l *lab, text string) error {
			s, err := quickjson.Decode[signal]([]byte(text))
			must(l.t, err)
			return try(l, s)
		},
		"line": func(l *lab, text string) error {
			var e entity.Event
			must(l.t, json.Unmarshal([]byte(`{"Entity":"Job/1","Command":"Signal","Fields":`+text+"}"), &e))
			_, err := sheaf.Ask[sheaf.Ignored](l.t.Context(), l.in, e)
			return err
		},
	}
	whole, err := json.Marshal(signal{Step: "go"})
	must(t, err)
	for way, give := range ways {
		for set, wanted := range map[string]string{
			`{"cents":0,"Room":"","Tenant":""}`: "0,own,Oslo,",
			`{"City":"Rome","Cents":null}`:      "200,own,Rome,7",
			`{}`:                                "200,own,Oslo,7",
		} {
			t.Run(way, func(t *testing.T) {
				inLab(t, func(t *testing.T, l *lab) {
					l.withValues()
					wantText(t, give(l, string(whole)), "leaves Cents zero")
					wantText(t, give(l, `{"Step":"go","Set":{"Note":""}}`), "may not set the field Note")
					must(t, give(l, `{"Step":"go","Set":`+set+"}"))
					want(t, "the fields", valuesOf(l.wantEnd(nil, "done")), wanted)
				})
			})
		}
	}
}

func TestStoredStartWithOlderFlagsIsRead(t *testing.T) {
	stored := map[string]any{"Key": "cart", "KeyWithInput": true, "Strict": true}
	data, err := codec.New[map[string]any]().Append(nil, &stored)
	must(t, err)
	var got start
	must(t, codec.NewSparse[start]().Decode(data, &got))
	want(t, "the key", got.Key, "cart")
}
