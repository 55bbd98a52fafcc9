package codec_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
)

const (
	nineText   = "2026-03-25T09:00:00+01:00"
	tagOfZones = 0x5a4f4e45
)

func zoneOf(t testing.TB, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// nineIn returns 09:00 on a day in the week before Europe's summer time.
func nineIn(zone *time.Location) time.Time { return time.Date(2026, time.March, 25, 9, 0, 0, 0, zone) }

// withOffset returns a time with only its offset.
func withOffset(at time.Time) time.Time {
	_, offset := at.Zone()
	return at.In(time.FixedZone("", offset))
}

func marshal(t *testing.T, v any) []byte {
	t.Helper()
	data, err := cbor.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func zoneTagged(text string) cbor.Tag { return cbor.Tag{Number: tagOfZones, Content: text} }

func TestOnlyANamedZoneIsStoredWithItsTime(t *testing.T) {
	for name, c := range map[string]struct {
		at   time.Time
		want any
	}{
		"Berlin":       {nineIn(zoneOf(t, "Europe/Berlin")), zoneTagged(nineText + "[Europe/Berlin]")},
		"London":       {nineIn(zoneOf(t, "Europe/London")), zoneTagged("2026-03-25T09:00:00Z[Europe/London]")},
		"the zone CET": {nineIn(zoneOf(t, "CET")), zoneTagged(nineText + "[CET]")},
		"zero":         {time.Time{}.In(zoneOf(t, "Europe/Berlin")), nil},
		"UTC":          {nineIn(time.UTC), "2026-03-25T09:00:00Z"},
		"local":        {nineIn(time.Local), nineIn(time.Local).Format(time.RFC3339)},
		"an offset":    {nineIn(time.FixedZone("", 3600)), nineText},
		"a fixed CET":  {nineIn(time.FixedZone("CET", 3600)), nineText},
		"a false name": {nineIn(time.FixedZone("Asia/Tokyo", 3600)), nineText},
	} {
		if got, want := encoded(t, codec.New[time.Time](), c.at), marshal(t, c.want); !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestZoneThatIsUnknownOrDoesNotFitLeavesTheOffset(t *testing.T) {
	for _, name := range []string{"Europe/Bonn", "Asia/Tokyo", "Local", "localtime", "../Europe/Berlin", ""} {
		var got time.Time
		err := codec.New[time.Time]().Decode(marshal(t, zoneTagged(nineText+"["+name+"]")), &got)
		if later := got.AddDate(0, 0, 7).Format(time.RFC3339); err != nil || later != "2026-04-01T09:00:00+01:00" {
			t.Errorf("%q: a week later it is %s, %v, want 09:00 with the stored offset", name, later, err)
		}
	}
}

func TestDamagedZonedTimeIsRefused(t *testing.T) {
	whole := marshal(t, zoneTagged(nineText+"[Europe/Berlin]"))
	damaged := [][]byte{marshal(t, zoneTagged("noon[Europe/Berlin]")), marshal(t, zoneTagged(nineText+"[Europe"))}
	for n := range whole {
		damaged = append(damaged, whole[:n])
	}
	for _, data := range damaged {
		if err := codec.New[time.Time]().Decode(data, new(time.Time)); err == nil {
			t.Errorf("%q was decoded", data)
		}
	}
}

// diary has a time in each kind of place.
type diary struct {
	At     time.Time
	Maybe  *time.Time `cbor:",omitempty"`
	List   []time.Time
	Array  [1]time.Time
	ByName map[string]time.Time
	ByTime map[time.Time]int
	Pair   struct {
		_  struct{} `cbor:",toarray"`
		At time.Time
	}
	Text string
	Next *diary
}

func newDiary(at time.Time) diary {
	d := diary{
		At: at, Maybe: &at, List: []time.Time{at}, Array: [1]time.Time{at},
		ByName: map[string]time.Time{"a": at}, ByTime: map[time.Time]int{at: 1},
		Text: "\xdaZONE", Next: &diary{At: at},
	}
	d.Pair.At = at
	return d
}

func (d diary) times() []time.Time {
	all := []time.Time{d.At, *d.Maybe, d.List[0], d.Array[0], d.ByName["a"], d.Pair.At, d.Next.At}
	for at := range d.ByTime {
		all = append(all, at)
	}
	return all
}

func TestTimeKeepsItsZoneInEveryPlace(t *testing.T) {
	type wider struct {
		diary
		Lost int
	}
	type keeping struct {
		diary
		Later codec.Unknown
	}
	names := []string{"Europe/Berlin", "Europe/London", "America/St_Johns", "Australia/Lord_Howe", "Africa/Monrovia"}
	for seed := range uint64(100) {
		// The years from 1833 to 2106 include offsets with seconds, and times beyond the tables of the zones.
		r := rand.New(rand.NewPCG(seed, 0))
		at := time.Unix(r.Int64N(1<<33)-1<<32, r.Int64N(1e9)).In(zoneOf(t, oneOf(r, names...)))
		d, c := newDiary(at), codec.New[diary]()
		data, widerData := encoded(t, c, d), encoded(t, codec.New[wider](), wider{d, 1})
		text, err := codec.ToJSON(data)

		var plain, sparse, narrowed, fromJSON diary
		var kept keeping
		err = errors.Join(err,
			c.Decode(data, &plain),
			c.Decode(encoded(t, codec.NewSparse[diary](), d), &sparse),
			c.Decode(widerData, &narrowed),
			c.FromJSON(text, &fromJSON),
			codec.New[keeping]().Decode(widerData, &kept),
		)
		if err != nil || c.Misreads(data) != nil {
			t.Fatalf("seed %d: got %v, misread %q", seed, err, c.Misreads(data))
		}
		for way, got := range []diary{plain, sparse, narrowed, fromJSON, kept.diary} {
			for place, back := range got.times() {
				if back.String() != at.String() || back.Location().String() != at.Location().String() {
					const text = "seed %d, way %d, place %d: got %v in %v, want %v"
					t.Errorf(text, seed, way, place, back, back.Location(), at)
				}
			}
			if !bytes.Equal(encoded(t, c, got), data) {
				t.Errorf("seed %d, way %d: the decoded value has other bytes", seed, way)
			}
		}
		if err := codec.NewStrict[diary]().Decode(widerData, new(diary)); err == nil {
			t.Errorf("seed %d: a strict codec took an unknown field", seed)
		}
	}
}

func TestReadersWithoutTheTypeSeeTheTextOfATime(t *testing.T) {
	type stamp struct{ At time.Time }
	data := encoded(t, codec.New[stamp](), stamp{nineIn(zoneOf(t, "Europe/Berlin"))})

	var asText struct{ At string }
	var asAny any
	var asRaw map[string]cbor.RawMessage
	reader, errReader := display.NewReader()
	shown, errShown := reader.Read(data)
	err := errors.Join(errReader, errShown,
		codec.New[struct{ At string }]().Decode(data, &asText),
		codec.New[any]().Decode(data, &asAny),
		codec.New[map[string]cbor.RawMessage]().Decode(data, &asRaw),
	)
	got := []any{asText.At, asAny, shown}
	want := []any{nineText, map[any]any{"At": nineText}, map[string]any{"At": nineText}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}

	// A migration passes on the parts that it does not change.
	if again := marshal(t, asRaw); !bytes.Equal(again, data) {
		t.Errorf("raw parts: got %q, want %q", again, data)
	}
}

// Releases up to v0.8.0 wrote these bytes for a time with a named zone, and stores have their digests.
func TestWithoutZonesAValueHasTheBytesOfItsOffsets(t *testing.T) {
	berlin, paris := nineIn(zoneOf(t, "Europe/Berlin")), nineIn(zoneOf(t, "Europe/Paris"))
	zoned, fixed := newDiary(berlin), newDiary(withOffset(berlin))
	for i := range 60 { // the zones give these keys another order
		at := oneOf(rand.New(rand.NewPCG(uint64(i), 0)), berlin, paris, berlin.UTC()).AddDate(0, 0, i+1)
		zoned.ByTime[at] = i
		fixed.ByTime[withOffset(at)] = i
	}
	c := codec.New[diary]()
	data, want := encoded(t, c, zoned), encoded(t, c, fixed)
	if got := codec.WithoutZones(data); !bytes.Equal(got, want) || bytes.Equal(data, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, other := range [][]byte{want, data[:len(data)-1], []byte("\xdaZONE"), []byte("\xdaZONE\x01"), nil} {
		if got := codec.WithoutZones(other); !bytes.Equal(got, other) {
			t.Errorf("%q became %q", other, got)
		}
	}
}

func TestPlainJSONHasTheZonesApart(t *testing.T) {
	berlin, paris := nineIn(zoneOf(t, "Europe/Berlin")), nineIn(zoneOf(t, "Europe/Paris"))
	type visit struct {
		From, To time.Time
		Note     string
	}
	for name, c := range map[string]struct {
		visit
		restorable bool
	}{
		"one zone":             {visit{From: berlin, To: berlin}, true},
		"two zones":            {visit{From: berlin, To: paris.Add(1)}, true},
		"two zones for a text": {visit{From: berlin, To: paris}, false},
		"a text like the time": {visit{From: berlin, Note: nineText}, false},
	} {
		data := encoded(t, codec.New[visit](), c.visit)
		text, zones, restorable, err := codec.ToPlainJSON(data)
		var plain visit
		err = errors.Join(err, json.Unmarshal(text, &plain))
		if err != nil || !plain.From.Equal(berlin) || restorable != c.restorable {
			t.Errorf("%s: got %s, restorable %t, %v, want %t", name, text, restorable, err, c.restorable)
		}
		var got visit
		err = codec.New[visit]().FromJSON(zones.Restore(text), &got)
		if c.restorable && (err != nil || !bytes.Equal(encoded(t, codec.New[visit](), got), data)) {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, c.visit)
		}
	}
}

// FuzzZones: no input makes a reader panic, and a value without its zones has the same times.
func FuzzZones(f *testing.F) {
	c := codec.New[diary]()
	f.Add(encoded(f, c, newDiary(nineIn(zoneOf(f, "Europe/Berlin")))))
	f.Add([]byte(strings.Repeat("\xdaZONE", 3)))
	f.Fuzz(func(t *testing.T, data []byte) {
		plain := codec.WithoutZones(data)
		var got, want diary
		if c.Decode(data, &got) == nil && c.Decode(plain, &want) == nil && !got.At.Equal(want.At) {
			t.Errorf("got %v, and %v without zones", got.At, want.At)
		}
	})
}
