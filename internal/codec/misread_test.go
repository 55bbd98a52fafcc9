package codec_test

import (
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// wantMisread writes a value and reads it as a T.
func wantMisread[T, Old any](t *testing.T, old Old, want ...string) {
	t.Helper()
	data, c := encoded(t, codec.New[Old](), old), codec.New[T]()
	if err := c.Decode(data, new(T)); err != nil {
		t.Fatal(err)
	}
	if got := c.Misreads(data); !slices.Equal(got, want) {
		t.Errorf("%+v as %T: %q, want %q", old, *new(T), got, want)
	}
}

type receipt struct{ Number, Cents int }

func TestRenamedFieldIsAMisreading(t *testing.T) {
	type renamed struct{ Number, Amount int }
	type omitting struct {
		Number int
		Amount int      `json:",omitempty"`
		Notes  []string `json:",omitempty"`
	}
	const lost = "Cents would be dropped, and Amount would be zero"
	wantMisread[renamed](t, receipt{1, 500}, "field "+lost)
	wantMisread[omitting](t, receipt{1, 500}, "field "+lost)
	wantMisread[struct{ All map[int][]*renamed }](t,
		struct{ All map[int][]receipt }{map[int][]receipt{1: {{}, {}}}}, "field All[][]."+lost)
	wantMisread[struct{ Text string }](t, struct{ N int }{}, "field N would be dropped, and Text would be zero")
}

func TestAddedOrRemovedFieldsAreNoMisreading(t *testing.T) {
	type omitting struct {
		Number int
		Notes  []string `json:",omitempty"`
	}
	wantMisread[struct{ Number, Cents, Tax int }](t, receipt{1, 500})
	wantMisread[struct{ Number int }](t, receipt{1, 500})
	wantMisread[omitting](t, receipt{1, 500})
	wantMisread[struct{ NUMBER, Cents *int16 }](t, receipt{1, 500})
	wantMisread[struct {
		A struct{ Number int }
		B struct{ Number, Cents, Tax int }
	}](t, struct{ A, B receipt }{})
}

func TestValueOfAnotherKindOrSizeIsAMisreading(t *testing.T) {
	wantMisread[struct{ Cents float64 }](t, receipt{1, 500}, "field Cents is an integer, and would be read as float64")
	wantMisread[int](t, (*int)(nil), "the value is null, and would be read as int")
	wantMisread[[]byte](t, []int{1}, "the value is a list, and would be read as []uint8")
	wantMisread[map[float64]int](t, map[int]int{1: 1}, "field [key] is an integer, and would be read as float64")
	wantMisread[listed](t, []*int{new(1), nil}, "field B is null, and would be read as int64")
	wantMisread[[1]int](t, []int{1, 2}, "the value has 2 elements, and would be cut to 1")
	wantMisread[float32](t, 0.1, "the value is a float64, and would be rounded to float32")
	wantMisread[[3]float64](t, [2]float32{0.1})
}

func TestDamagedDataIsAMisreading(t *testing.T) {
	c := codec.New[thicket]()
	data := encoded(t, c, thicket{Kids: []thicket{{Weight: 1}}, ByName: map[string]thicket{"a": {}}})
	for n := range data {
		if c.Misreads(data[:n]) == nil {
			t.Errorf("%x passes", data[:n])
		}
	}
}
