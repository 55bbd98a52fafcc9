package codec_test

import (
	"bytes"
	"math/big"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// sample is a random value of a random type, with both codecs of that type.
type sample struct {
	*testing.T
	seed          uint64
	value         reflect.Value // a pointer
	usual, sparse *codec.Dynamic
}

func forSamples(t *testing.T, check func(sample)) {
	for seed := range uint64(500) {
		g := generator{Rand: rand.New(rand.NewPCG(seed, 2))}
		typ := g.typ(int(seed % 4))
		s := sample{T: t, seed: seed, usual: codec.NewDynamic(typ, false), sparse: codec.NewDynamic(typ, true)}
		for range 5 {
			s.value = g.value(typ, 6)
			check(s)
		}
	}
}

func (s sample) require(holds bool, format string, args ...any) {
	if !holds {
		s.Helper()
		s.Fatalf("seed %d, %+v: "+format, append([]any{s.seed, s.value.Elem()}, args...)...)
	}
}

func (s sample) fresh() reflect.Value { return reflect.New(s.value.Type().Elem()) }

func (s sample) encode(c *codec.Dynamic) []byte {
	data, err := c.Encode(s.value)
	s.require(err == nil, "append: %v", err)
	return data
}

func (s sample) decode(c *codec.Dynamic, data []byte) reflect.Value {
	v := s.fresh()
	err := c.Decode(data, v)
	s.require(err == nil, "decode %x: %v", data, err)
	return v
}

func TestOptionsLoseNothing(t *testing.T) {
	forSamples(t, func(s sample) {
		for _, writer := range []*codec.Dynamic{s.usual, s.sparse} {
			for _, reader := range []*codec.Dynamic{s.usual, s.sparse} {
				data := s.encode(writer)
				got := s.decode(reader, data)
				s.require(identical(s.value, got), "came back as %+v", got.Elem())
				s.require(reader.Misreads(data) == nil, "misreads itself: %q", reader.Misreads(data))
			}
		}
	})
}

// Older releases wrote what package cbor writes.
func TestBytesChangeOnlyWhereTheLibraryLosesSomething(t *testing.T) {
	enc, dec := library(t)
	lost := 0
	forSamples(t, func(s sample) {
		old, err := enc.Marshal(s.value.Interface())
		s.require(err == nil, "%v", err)
		want := s.fresh()
		s.require(dec.Unmarshal(old, want.Interface()) == nil, "the library cannot read %x", old)
		s.require(identical(want, s.decode(s.usual, old)), "%x is not read as by the library", old)
		if identical(s.value, want) {
			s.require(bytes.Equal(s.encode(s.usual), old), "append = %x, want %x", s.encode(s.usual), old)
		} else {
			lost++
		}
	})
	if lost < 50 {
		t.Errorf("the library lost a part of %d values, want more such cases", lost)
	}
}

func TestSparseWritesNoZeroField(t *testing.T) {
	forSamples(t, func(s sample) {
		data := s.encode(s.sparse)
		got, want := bytes.Count(data, []byte(marker)), namesWanted(s.value)
		s.require(got == want, "%q has %d fields, want %d", data, got, want)
	})
}

func encoded[T any](t testing.TB, c *codec.CBOR[T], v T) []byte {
	t.Helper()
	data, err := c.Append(nil, &v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestOlderProgramTakesACommandUntilItUsesANewField(t *testing.T) {
	type before struct {
		Cents int
		Next  *before
	}
	type after struct {
		Cents int
		Next  *after
		Tags  []string
	}
	older, newer := codec.NewSparse[before](), codec.NewSparse[after]()
	if err := older.Decode(encoded(t, newer, after{Cents: 5, Next: &after{Next: &after{}}}), new(before)); err != nil {
		t.Errorf("without the new field: %v", err)
	}
	if older.Decode(encoded(t, newer, after{Next: &after{Tags: []string{}}}), new(before)) == nil {
		t.Error("the new field was dropped without an error")
	}
}

// wrapper panics when it encodes its zero value.
type wrapper struct{ text *string }

func (w wrapper) MarshalBinary() ([]byte, error) { return []byte(*w.text), nil }

func (w *wrapper) UnmarshalBinary(b []byte) error {
	w.text = new(string(b))
	return nil
}

func TestOptionsLoseNothingBesideOddFields(t *testing.T) {
	type inner struct{ Name, Kept string }
	type odd struct {
		inner
		Name    string
		Wrapped wrapper
		Roles   []string `json:",omitempty"`
	}
	v := odd{inner{Kept: "a"}, "b", wrapper{new("c")}, []string{}}
	if got := back(t, v); !reflect.DeepEqual(got, v) {
		t.Errorf("%#v came back as %#v", v, got)
	}
}

func TestSparseRefusesCycles(t *testing.T) {
	v := &thicket{}
	v.Next = v
	if _, err := codec.NewSparse[thicket]().Append(nil, v); err == nil {
		t.Error("a cycle was written")
	}
}

func TestOnlyFlatTypesThatAreStoredWholeAreExact(t *testing.T) {
	for _, v := range []any{0, "", 0.5, [2]byte{}, struct{}{}, optional{}, listed{}, [2]struct{ lenient }{}} {
		if !codec.NewDynamic(reflect.TypeOf(v), true).Exact() {
			t.Errorf("%T is not exact", v)
		}
	}
	type skipped struct {
		A int `json:"-"`
	}
	type shadowing struct {
		lenient
		N int8
	}
	for _, v := range []any{
		time.Time{},
		big.Int{},
		uuid.UUID{},
		hex(0), new(0),
		[]int{},
		map[int]int{},
		[1]any{},
		board{},
		struct{ a int }{},
		skipped{},
		shadowing{},
		struct{ _ [0]func() }{},
		1i,
	} {
		if codec.NewDynamic(reflect.TypeOf(v), true).Exact() {
			t.Errorf("%T is exact", v)
		}
	}
}

// envelope is like the state of an entity.
type envelope struct {
	Of      struct{ Account *optional }
	Pending []optional `cbor:",omitempty"`
	Last    uint64     `cbor:",omitempty"`
	Format  verbatim   `cbor:",omitzero"`
}

func BenchmarkOptions(b *testing.B) {
	v := envelope{Last: 7}
	v.Of.Account = &optional{B: 500}
	codecs := map[string]*codec.CBOR[envelope]{"usual": codec.New[envelope](), "sparse": codec.NewSparse[envelope]()}
	for name, c := range codecs {
		data := encoded(b, c, v)
		b.Run(name+"/append", func(b *testing.B) {
			for buf := []byte(nil); b.Loop(); {
				buf, _ = c.Append(buf[:0], &v)
			}
		})
		b.Run(name+"/decode", func(b *testing.B) {
			for b.Loop() {
				_ = c.Decode(data, new(envelope))
			}
		})
		b.Run(name+"/misreads", func(b *testing.B) {
			for b.Loop() {
				c.Misreads(data)
			}
		})
	}
}
