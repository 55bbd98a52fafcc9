package codec_test

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/fxamacker/cbor/v2"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf/internal/codec"
)

type (
	binderRow struct {
		Names  [2]string
		Weight float64
		At     time.Time
	}
	binder struct {
		Later codec.Unknown
		N     int
		Text  string
		Inner struct{ Scan []byte } `cbor:",omitzero"`
		Rows  []binderRow
		ByID  map[int]binderRow
		Lists [][]int
		Sums  []big.Int
		Own   note
		Proto *wrapperspb.BytesValue
	}
	binders struct {
		Other  *struct{ N int }
		Binder *binder
	}
)

func drawBinder(t *testing.T, r *rand.Rand) *binder {
	t.Helper()
	size := func(large int) int { return oneOf(r, 5, large) }
	b := new(binder)
	later, _ := cbor.Marshal(map[string]any{"New": make([]byte, size(2000))})
	if err := codec.New[binder]().Decode(later, b); err != nil {
		t.Fatal(err)
	}
	b.Text, b.Own.text = strings.Repeat("t", size(2000)), strings.Repeat("o", size(2000))
	b.Inner.Scan, b.Proto = make([]byte, size(2000)), wrapperspb.Bytes(make([]byte, size(2000)))
	b.ByID = map[int]binderRow{}
	for i := range size(70) {
		b.ByID[i] = binderRow{Names: [2]string{"a", fmt.Sprint(i)}, At: time.Unix(int64(i), 0).UTC()}
		b.Rows = append(b.Rows, b.ByID[i])
		b.Lists = append(b.Lists, []int{i})
		b.Sums = append(b.Sums, *big.NewInt(7))
	}
	return b
}

// edit changes a binder, or replaces a part of it by an equal one.
func (b *binder) edit(r *rand.Rand, iceland *time.Location) {
	i := r.IntN(len(b.Rows))
	row := &b.Rows[i]
	oneOf(r,
		func() { b.N++ },
		func() { b.Later = codec.Unknown{} },
		func() { b.Text = oneOf(r, "t", "u", "") + b.Text[1:] },
		func() { b.Inner.Scan[r.IntN(len(b.Inner.Scan))]++ },
		func() { b.Rows = slices.Clone(b.Rows) },
		func() { b.Rows = slices.Delete(b.Rows, i, i+1) },
		func() { row.Names[1] = strings.Clone(row.Names[r.IntN(2)]) },
		func() { row.Weight = math.Copysign(0, -1) },
		func() { row.At = row.At.In(time.FixedZone("", oneOf(r, 0, 3600))) },
		func() { row.At = row.At.In(iceland) }, // only the name of the zone differs from UTC
		func() { row.At = row.At.Add(1) },
		func() { b.ByID[oneOf(r, i, 0, -1)] = *row },
		func() { b.ByID[-2] = *row; delete(b.ByID, i) },
		func() { b.Lists[i][0]++ },
		func() { b.Sums[i].SetInt64(8) },
		func() { b.Own.text += "o" },
		func() { b.Proto.Value[0]++ },
	)()
}

func TestSnapshotAgreesWithTheEncodedState(t *testing.T) {
	c := codec.NewUntyped(reflect.TypeFor[binders]())
	encode := func(x *binders) []byte {
		encoded, err := c.Append(nil, unsafe.Pointer(x))
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	iceland := zoneOf(t, "Atlantic/Reykjavik")
	saver := codec.NewSaver(c)
	var s codec.Snapshot
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 0))
		x := &binders{Binder: drawBinder(t, r)}
		before := encode(x)
		for range 3 { // a restored state must share nothing with the next snapshot
			if err := saver.Save(&s, unsafe.Pointer(x), unsafe.Offsetof(x.Binder)); err != nil {
				t.Fatal(err)
			}
			for range r.IntN(3) {
				x.Binder.edit(r, iceland)
			}
			if got, want := s.Changed(), !bytes.Equal(before, encode(x)); got != want {
				t.Fatalf("seed %d: Changed is %t, want %t", seed, got, want)
			}
			if err := s.Restore(); err != nil || !bytes.Equal(before, encode(x)) {
				t.Fatalf("seed %d: the state is not restored: %v", seed, err)
			}
			s.Reset()
		}
	}
}

func TestSnapshotSharesTheStringsOfLargeFields(t *testing.T) {
	text := strings.Repeat("t", 2000)
	x := &binders{Binder: &binder{Text: text, ByID: map[int]binderRow{}}}
	for i := range 100 {
		x.Binder.ByID[i] = binderRow{Names: [2]string{text}}
		x.Binder.Rows = append(x.Binder.Rows, x.Binder.ByID[i])
	}
	var s codec.Snapshot
	saver := codec.NewSaver(codec.NewUntyped(reflect.TypeFor[binders]()))
	if err := saver.Save(&s, unsafe.Pointer(x), unsafe.Offsetof(x.Binder)); err != nil {
		t.Fatal(err)
	}
	*x.Binder = binder{}
	if err := s.Restore(); err != nil {
		t.Fatal(err)
	}
	for i, got := range []string{x.Binder.Text, x.Binder.Rows[9].Names[0], x.Binder.ByID[9].Names[0]} {
		if unsafe.StringData(got) != unsafe.StringData(text) {
			t.Errorf("field %d was encoded", i)
		}
	}
}

func TestLargeMapsHaveTheDeterministicOrder(t *testing.T) {
	reference, _ := cbor.CoreDetEncOptions().EncMode()
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		m := map[string]int{}
		for i := range r.IntN(1500) {
			prefix := strings.Repeat(oneOf(r, "\x00", "\xff"), oneOf(r, 0, 9, 61, 80))
			m[fmt.Sprint(prefix, r.IntN(2000))] = i
		}
		want, _ := reference.Marshal(m)
		if got, err := codec.New[map[string]int]().Append(nil, &m); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d: other bytes than those of package cbor: %v", seed, err)
		}
	}
}
