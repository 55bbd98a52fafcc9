//go:build slow

package main_test

import (
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

func TestExportReadsKeysOfEveryCodec(t *testing.T) {
	t.Parallel()
	for got, want := range map[string]string{
		exportOf(t, makeState(t, counter[string](), "<ann>", "<ann>")): `{"key":"<ann>","state":2}`,
		exportOf(t, makeState(t, counter[int32](), -5)):                `{"key":-5,"state":1}`,
		exportOf(t, makeState(t, counter[uint64](), math.MaxUint64)):   `{"key":18446744073709551615,"state":1}`,
		exportOf(t, makeState(t, counter[[4]byte](), [4]byte{1, 2})):   `{"key":"AQIAAA==","state":1}`,
	} {
		if got != want+"\n" {
			t.Errorf("export: got %s, want %s", got, want)
		}
	}
}

func TestExportShowsWakeups(t *testing.T) {
	t.Parallel()
	app := counter[string]()
	app.Update = func(t *sheaf.Turn, n *int64, _ string) error {
		t.WakeAt(time.Date(2100, 1, 2, 3, 4, 5, 0, time.UTC))
		return nil
	}
	app.Wake = func(*sheaf.Turn, string, *int64) error { return nil }
	if got, want := exportOf(t, makeState(t, app, "ann")), `{"key":"ann","state":0,"wakes":"2100-01-02T03:04:05Z"}`+"\n"; got != want {
		t.Errorf("export: got %s, want %s", got, want)
	}
}

// parts has a field for each kind of value that is stored in its own way.
type parts struct {
	Bytes  []byte
	Array  [2]byte
	List   []parts
	Next   *parts
	Rates  map[int]float64
	Days   map[[2]byte]bool
	Routes map[struct{ From, To string }]uint8
	Large  big.Int
	At     time.Time
}

func TestExportNeedsNoTypes(t *testing.T) {
	t.Parallel()
	app := sheaf.App[string, string, parts]{
		Name: "parts", KeyOf: func(k string) string { return k },
		Update: func(_ *sheaf.Turn, p *parts, _ string) error {
			*p = parts{
				Bytes: []byte("hello"), Array: [2]byte{255, 1}, List: []parts{{}}, Next: &parts{Bytes: []byte{}},
				Rates: map[int]float64{-1: 0.5, 2: math.NaN(), 3: math.Inf(-1)}, Days: map[[2]byte]bool{{1, 2}: true},
				Routes: map[struct{ From, To string }]uint8{{"a", "b"}: 7}, At: time.Unix(0, 5).UTC(),
			}
			p.Large.Lsh(big.NewInt(-1), 70)
			return nil
		},
	}
	const empty = `{"Array":"AAA=","At":null,"Bytes":null,"Days":null,"Large":0,"List":null,"Next":null,"Rates":null,"Routes":null}`
	want := `{"key":"k","state":{"Array":"/wE=","At":"1970-01-01T00:00:00.000000005Z","Bytes":"aGVsbG8=","Days":{"AQI=":true},` +
		`"Large":-1180591620717411303424,"List":[` + empty + `],"Next":` + strings.Replace(empty, `"Bytes":null`, `"Bytes":""`, 1) +
		`,"Rates":{"-1":0.5,"2":"NaN","3":"-Inf"},"Routes":{"{\"From\":\"a\",\"To\":\"b\"}":7}}}` + "\n"
	if got := exportOf(t, makeState(t, app, "k")); got != want {
		t.Errorf("export: got\n%s, want\n%s", got, want)
	}
}

// ownCodec writes a state as one byte.
type ownCodec struct{}

func (ownCodec) ID() string { return "one-byte/1" }

func (ownCodec) Append(dst []byte, n *int64) ([]byte, error) { return append(dst, byte(*n)), nil }

func (ownCodec) Decode(src []byte, n *int64) error { *n = int64(src[0]); return nil }

func TestExportPrintsStatesOfAnOwnCodecAsBytes(t *testing.T) {
	t.Parallel()
	app := counter[string]()
	app.StateCodec = ownCodec{}
	if got, want := exportOf(t, makeState(t, app, "ann"), `"one-byte/1"`, "base64"), `{"key":"ann","state":"AQ=="}`+"\n"; got != want {
		t.Errorf("export: got %s, want %s", got, want)
	}
}
