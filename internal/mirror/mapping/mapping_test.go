package mapping_test

import (
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"
	"pgregory.net/rapid"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/vnode"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func encode[T any](t testing.TB, v T) []byte {
	t.Helper()
	stored, err := vnode.DefaultCodec[T]().Append(nil, &v)
	check(t, err)
	return stored
}

func tableOf[T any](t testing.TB) *mapping.Table {
	t.Helper()
	s, err := mapping.NewSchema(mapping.Types{State: reflect.TypeFor[T]()}, nil)
	check(t, err)
	return s.Table(mapping.States)
}

// shown returns the columns of stored bytes as a line of text.
func shown(t *testing.T, table *mapping.Table, stored []byte) string {
	t.Helper()
	values, err := table.AppendValues(nil, stored)
	check(t, err)
	var cells []string
	for i, c := range table.Columns[table.Fixed:] {
		cells = append(cells, c.Label+"="+string(mapping.AppendJSON(nil, c.Type, values[i])))
	}
	return strings.Join(cells, " ")
}

func expect[T any](t *testing.T, v T, want string) {
	t.Helper()
	if got := shown(t, tableOf[T](t), encode(t, v)); got != want {
		t.Errorf("a %T has the columns\n%s, want\n%s", v, got, want)
	}
}

type (
	Address struct{ City string }
	Audit   struct{ By string }
	level   int
	node    struct {
		Name string
		Next *node
	}
	secretive struct {
		Shown string `cbor:"s" json:"shown"`
		Hash  string `cbor:"Hash" json:"-"`
	}
	pair struct {
		_    struct{} `cbor:",toarray"`
		Z, A int
	}
	// moody can be stored, and fails in every other way.
	moody struct{ Mood byte }
)

func (level) String() string               { return "high" }
func (level) MarshalJSON() ([]byte, error) { panic("no JSON") }

func (m moody) MarshalBinary() ([]byte, error)  { return []byte{m.Mood}, nil }
func (m *moody) UnmarshalBinary(b []byte) error { m.Mood = b[0]; return nil }
func (*moody) UnmarshalText([]byte) error       { return nil }
func (m moody) MarshalText() ([]byte, error) {
	if m.Mood == 1 {
		panic("no text")
	}
	return nil, errors.New("no text")
}

func TestEachTypeHasItsColumns(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.FixedZone("", 3600))
	expect(t, 5, `_value=5`)
	expect(t, []level{2}, `_value=[2]`)
	expect(t, uint64(math.MaxUint64), `_value=18446744073709551615`)
	expect(t, float32(0.1), `_value=0.1`)
	expect(t, []float64{1, 1e21, math.NaN(), math.Inf(-1)}, `_value=[1.0,1e+21,null,"-Inf"]`)
	expect(t, []time.Time{noon, {}}, `_value=["2026-03-01T11:00:00Z",null]`)
	expect(t, new(big.Int).Lsh(big.NewInt(-1), 70), `_value=-1180591620717411303424`)
	expect(t, uuid.Max(), `_value="ffffffff-ffff-ffff-ffff-ffffffffffff"`)
	expect(t, map[netip.Addr]bool{netip.IPv6Loopback(): true}, `_value={"::1":true}`)
	expect(t, map[Address][]int{{"Rome"}: nil}, `_value={"{\"City\":\"Rome\"}":[]}`)
	expect(t, []moody{{0}, {1}}, `_value=[null,null]`)
	expect(t, "a\x00\xff", "_value=\"a\ufffd00\ufffdff\"")
	expect(t, pair{Z: 1, A: 2}, `A=2 Z=1`)
	expect(t, node{"a", &node{Name: "b"}}, `Name="a" Next={"Name":"b","Next":null}`)
	expect(t, secretive{"a", "b"}, `s="a"`)
	expect(t, []secretive{{"a", "b"}}, `_value=[{"shown":"a"}]`)
	expect(t, struct{ Ship, Bill *Address }{Ship: &Address{}}, `Bill_City=null Ship_City=""`)
	expect(t, struct{ *Audit }{}, `By=null`)
	expect(t, struct {
		ID   string `json:"_id"`
		Size int    `cbor:"1,keyasint"`
	}{"x", 2}, `Size=2 _value_id="x"`)
	expect(t, struct{ Saga saga.State }{saga.State{Status: saga.Done, Steps: []saga.StepState{{Until: noon}}}},
		`Saga_Failure="" Saga_ID="" Saga_Status="done" Saga_Steps=[{"Failure":"","Name":"","Permanent":false,`+
			`"Signalled":false,"Sort":"","Status":"","Until":"2026-03-01T11:00:00Z"}]`)
}

func TestMessagesAreJSON(t *testing.T) {
	t.Parallel()
	expect(t, &typepb.EnumValue{Name: "a\x00"}, "_value={\"name\":\"a\ufffd00\",\"number\":0,\"options\":[]}")
	expect(t, (*typepb.EnumValue)(nil), `_value=null`)
	expect(t, struct{ At, Never *timestamppb.Timestamp }{At: &timestamppb.Timestamp{Nanos: -1}},
		`At={"$hex":"10ffffffffffffffffff01"} Never=null`)
}

func TestRawJSONIsAlwaysFitForADatabase(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat("[", 1001) + strings.Repeat("]", 1001)
	for raw, want := range map[string]string{
		` {"a": [1.50, {}, true], "a": null}`: `{"a":[1.50,{},true],"a":null}`,
		``:                                    `null`,
		`{"a":`:                               `"{\"a\":"`,
		`1 2`:                                 `"1 2"`,
		`["\u0000"]`:                          "[\"\ufffd00\"]",
		`"\ud800"`:                            `"\"\\ud800\""`,
		"\"\xff\"":                            "\"\\\"\ufffdff\\\"\"",
		`1e999999`:                            `"1e999999"`,
		deep:                                  `"` + deep + `"`,
	} {
		expect(t, json.RawMessage(raw), "_value="+want)
	}
}

func TestChainIsCutAtTheDepthThatDatabasesTake(t *testing.T) {
	t.Parallel()
	var chain *node
	for range 5000 {
		chain = &node{Next: chain}
	}
	if levels := strings.Count(shown(t, tableOf[node](t), encode(t, *chain)), "{"); levels != 1000 {
		t.Errorf("the JSON has %d levels", levels)
	}
}

func TestFieldThatIsNotStoredIsZero(t *testing.T) {
	t.Parallel()
	type later struct {
		A bool
		B [2]int
		C []byte
		D map[int]int
		E *int
		F uuid.UUID
		G big.Int
		H Address
		I time.Time
	}
	const want = `A=false B=[0,0] C="" D={} E=null F="00000000-0000-0000-0000-000000000000" G=0 H_City="" I=null`
	if got := shown(t, tableOf[later](t), encode(t, Audit{"unknown"})); got != want {
		t.Errorf("got %s", got)
	}
}

func TestValueOfAnotherTypeNamesItsField(t *testing.T) {
	t.Parallel()
	_, err := tableOf[Address](t).AppendValues(nil, encode(t, struct{ City int }{1}))
	if err == nil || !strings.Contains(err.Error(), "states.City") {
		t.Error(err)
	}
}

func TestStatesOfAnotherCodecHaveColumns(t *testing.T) {
	t.Parallel()
	type state struct {
		Count int
		Any   any
		Hash  string `json:"-"`
	}
	s, err := mapping.NewSchema(mapping.Types{
		State: reflect.TypeFor[state](),
		Decode: func(stored []byte) (reflect.Value, error) {
			var v state
			err := json.Unmarshal(stored, &v)
			return reflect.ValueOf(v), err
		},
	}, nil)
	check(t, err)
	if got := shown(t, s.Tables()[0], []byte(`{"Count":2,"Any":["a"]}`)); got != `Any=["a"] Count=2` {
		t.Errorf("got %s", got)
	}
}

func TestSeedFollowsWhatDecidesAValue(t *testing.T) {
	t.Parallel()
	type hidden struct {
		City string `cbor:"City" json:"-"`
	}
	seeds := []uint64{
		tableOf[[]Address](t).Seed, tableOf[[]*Address](t).Seed, tableOf[[]hidden](t).Seed, tableOf[[]Audit](t).Seed,
		tableOf[float32](t).Seed, tableOf[float64](t).Seed,
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(seeds))); len(distinct) != len(seeds) {
		t.Errorf("some seeds are equal: %x", seeds)
	}
	if tableOf[struct{ A, B int }](t).Seed != tableOf[struct{ B, A int }](t).Seed {
		t.Error("the order of fields changes the seed")
	}
}

type (
	Order struct{ Cents int }
	Clash struct {
		ShipCity string `json:"ship_city"`
		Ship     Address
		Long     int `json:"a123456789b123456789c123456789d123456789e123456789f123456789g123"`
	}
	kinds struct {
		Order *Order `json:"o,omitempty"`
		Clash *Clash
	}
)

func shop() mapping.Types {
	commands := map[string]reflect.Type{
		codec.RowsOf + "Order.lines": reflect.TypeFor[string](),
		codec.KeysOf + "Order.lines": reflect.TypeFor[int64](),
	}
	return mapping.Types{State: reflect.TypeFor[entity.State[kinds]](), Commands: commands, Entities: true}
}

func TestSchemaChecksOnlyItsKinds(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string][]string{
		"Clash":       {"Clash.ship_city would be the column ship_city, like Clash.Ship.City", "more than 63 bytes"},
		"Order.lines": {`its kinds are ["Clash" "Order"]`},
	} {
		_, err := mapping.NewSchema(shop(), []string{kind})
		for _, part := range want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got %v, want %s", kind, err, part)
			}
		}
	}
	s, err := mapping.NewSchema(shop(), []string{"Order"})
	check(t, err)
	if all := s.Tables(); len(all) != 2 || all[0].Name != "order" || all[1].Name != "order_lines" {
		t.Errorf("the tables are %v", all)
	}
	if !s.Takes([]byte("#Order/17#2")) || s.Takes([]byte("Clash/Order/17")) {
		t.Error("the schema takes the wrong keys")
	}
}

func TestStoredKeysGiveTheirRows(t *testing.T) {
	t.Parallel()
	s, err := mapping.NewSchema(shop(), []string{"Order"})
	check(t, err)
	leaf := func(name string) []byte {
		return slices.Concat([]byte{0, byte(rows.IntKeys), byte(len(name))}, []byte(name),
			[]byte{0, 8}, rows.IntKey(-3), []byte{4}, encode(t, "tea"))
	}
	head := rows.Head{Trees: []*rows.Tree{{Root: leaf("Order.lines")}, {Root: leaf("Order")}}}
	own, line := []any{"acme/17", "acme", int64(5)}, []any{"acme/17", "acme", int64(-3), "tea"}
	for _, c := range []struct {
		key   string
		state entity.State[kinds]
		want  [][]any
	}{
		{"Order/acme/17", entity.State[kinds]{Of: kinds{Order: &Order{5}}, Rows: new(head.Encode())}, [][]any{own, line}},
		{"Order/acme/17", entity.State[kinds]{LastTimer: 1}, nil},
		{"#Order/acme/17#1", entity.State[kinds]{Rows: new(leaf("Order.lines"))}, [][]any{line}},
	} {
		items, err := s.AppendItems(nil, []byte(c.key), encode(t, c.state))
		check(t, err)
		var got [][]any
		for _, item := range items {
			row, err := item.Table.AppendKey(nil, rows.Owner(c.key), item.Row)
			check(t, err)
			row, err = item.Table.AppendValues(row, item.Value)
			check(t, err)
			got = append(got, row)
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s has the rows %v, want %v", c.key, got, c.want)
		}
	}
}

func TestEscapedTextComesBack(t *testing.T) {
	t.Parallel()
	pieces := rapid.SampledFrom([]string{"\x00", "\xff", "\xef", "\xbf", "\xbd", "\ufffd", "0", "00", "ef", "a"})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOf(pieces).Draw(t, "pieces"), "")
		escaped := mapping.EscapeText(text)
		if mapping.UnescapeText(escaped) != text || strings.ToValidUTF8(escaped, "") != escaped ||
			strings.Contains(escaped, "\x00") {
			t.Fatalf("%q becomes %q", text, escaped)
		}
	})
}

func BenchmarkAppendValues(b *testing.B) {
	type order struct {
		Customer, Status string
		Cents            int
		Paid             bool
		Placed           time.Time
		Ship             Address
		Tags             []string
	}
	stored := encode(b, order{"customer-17", "placed", 1250, true, time.Now(), Address{"Rome"}, []string{"gift"}})
	table, row := tableOf[order](b), make([]any, 0, 8)
	for b.Loop() {
		_, err := table.AppendValues(row, stored)
		check(b, err)
	}
}
