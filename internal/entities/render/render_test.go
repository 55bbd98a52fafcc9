package render_test

import (
	"encoding/json"
	"errors"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/history"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/render"
)

type (
	envelope struct {
		Of      order
		Pending []pending.Stored
		Format  codec.Format
		History history.Log
	}
	order struct {
		ID    uuid.UUID `cbor:"the id"`
		Hosts map[netip.Addr][]netip.Prefix
		Pair  pair `cbor:"1,keyasint"`
		Raw   []byte
		Next  *order
	}
	pair struct {
		_     struct{} `cbor:",toarray"`
		Links []*url.URL
	}
)

func TestStateIsShownAsPeopleWriteIt(t *testing.T) {
	body, errBody := codec.NewSparse[order]().Append(nil, &order{Next: &order{ID: uuid.UUID{2}}})
	head := pending.Head{Trace: "0123456789abcdefSPANSPAN\x00"}
	state := envelope{
		Of: order{
			Hosts: map[netip.Addr][]netip.Prefix{netip.IPv6Loopback(): {netip.MustParsePrefix("192.0.2.0/24")}},
			Pair:  pair{Links: []*url.URL{{Scheme: "https", Host: "shop.example"}}},
			Raw:   make([]byte, 16), Next: &order{ID: uuid.UUID{1}},
		},
		Pending: []pending.Stored{{At: 1500, Name: "place", Body: body, To: "Order/1", Timer: 1, Head: head.Append(nil)}},
	}
	state.History.Add(&history.Line{At: 1000, Name: "place"}, history.Limits{Lines: 1, Keep: time.Hour})
	command, _ := codec.Shape(reflect.TypeFor[order]())
	c := codec.WithCommands[envelope](codec.CommandList{Lines: []string{codec.ShapeAt("(Order.place)", command)}})
	shape, _ := c.Shape()
	encoded, errState := c.Append(nil, &state)

	r := render.New(shape, nil)
	shown, errShown := r.State("Order/1", encoded, nil)
	text, err := json.Marshal(shown)
	if err := errors.Join(errBody, errState, errShown, err); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"the id":"01000000-0000-0000-0000-000000000000"`, `{"::1":["192.0.2.0/24"]}`, `[["https://shop.example"]]`,
		`"Raw":"AAAAAAAAAAAAAAAAAAAAAA=="`, `"At":"1970-01-01T00:00:01.5Z","Body":{"Next":{"the id":"02000000-`,
		`"Trace":"30313233343536373839616263646566"`, `"History":[{"At":"1970-01-01T00:00:01Z"`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("got %s, want %s in it", text, want)
		}
	}
	if got := r.Stored().Fields(&pending.Item{Stored: state.Pending[0]}); !strings.Contains(string(got), "$hex") {
		t.Errorf("got %s for programs, want the UUID as bytes", got)
	}
}

func TestTimeWithANamedZoneIsShownAsRFC3339(t *testing.T) {
	berlin, errZone := time.LoadLocation("Europe/Berlin")
	at := time.Date(2026, time.March, 25, 9, 0, 0, 0, berlin)
	body, errBody := codec.New[map[time.Time]time.Time]().Append(nil, &map[time.Time]time.Time{at: at})

	var r render.Renderer
	state, errState := r.State("a", body, nil)
	asState, errJSON := json.Marshal(state)
	asFields := r.Fields(&pending.Item{Stored: pending.Stored{Name: "plan", Body: body}})

	const want = `{"2026-03-25T09:00:00+01:00":"2026-03-25T09:00:00+01:00"}`
	err := errors.Join(errZone, errBody, errState, errJSON)
	if err != nil || string(asState) != want || string(asFields) != want {
		t.Errorf("got the state %s and the fields %s, %v, want %s", asState, asFields, err, want)
	}
}
