package codec_test

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"reflect"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// family contains itself, which no type of reflect.StructOf can.
type family struct {
	Born   time.Time
	Home   *url.URL
	Parent *family
	Kids   []family
	ByName map[string]family
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func drawType(r *rand.Rand, depth int) reflect.Type {
	if depth == 0 {
		return oneOf(r, reflect.TypeFor[int16](), reflect.TypeFor[uint8](), reflect.TypeFor[float64](), reflect.TypeFor[string](),
			reflect.TypeFor[time.Time](), reflect.TypeFor[time.Time](), reflect.TypeFor[url.URL](), reflect.TypeFor[big.Int](),
			reflect.TypeFor[netip.Addr](), reflect.TypeFor[family]())
	}
	switch r.IntN(7) {
	case 0:
		return reflect.PointerTo(drawType(r, depth-1))
	case 1:
		return reflect.SliceOf(drawType(r, depth-1))
	case 2:
		return reflect.ArrayOf(2, drawType(r, depth-1))
	case 3:
		return reflect.MapOf(oneOf(r, reflect.TypeFor[string](), reflect.TypeFor[[2]int16]()), drawType(r, depth-1))
	}
	fields := make([]reflect.StructField, 1+r.IntN(3))
	for i := range fields {
		tag := oneOf(r, "", "", "", `json:",omitempty"`, `cbor:",omitzero"`, fmt.Sprintf(`cbor:"%d,keyasint"`, i))
		fields[i] = reflect.StructField{Name: fmt.Sprint("F", i), Type: drawType(r, r.IntN(depth)), Tag: reflect.StructTag(tag)}
	}
	return reflect.StructOf(fields)
}

// drawing fills a value. Two drawings of one seed give equal values, except that the one with stored set has the zones that the codec keeps.
type drawing struct {
	*rand.Rand
	stored bool
	unfit  bool // the value has a part that cannot be stored
}

func (d *drawing) spoils() bool {
	now := d.IntN(25) == 0
	d.unfit = d.unfit || now
	return now
}

func (d *drawing) time() time.Time {
	at, offset := time.Unix(d.Int64N(1<<33)-1<<32, d.Int64N(1e9)), oneOf(d.Rand, 0, 3600, -2670, 30, -30, 86399)
	if d.spoils() {
		return oneOf(d.Rand, at.AddDate(9000, 0, 0), at.AddDate(-3000, 0, 0), at.In(time.FixedZone("", 25*3600)), at.In(time.FixedZone("", -100*3600)))
	}
	if d.stored {
		offset = offset / 60 * 60
	}
	return at.In(time.FixedZone("", offset))
}

func (d *drawing) fill(v reflect.Value) {
	switch x := v.Addr().Interface().(type) {
	case *int16:
		*x = int16(d.Int())
	case *uint8:
		*x = uint8(d.Int())
	case *float64:
		*x = d.NormFloat64()
	case *string:
		*x = fmt.Sprint("\xff", d.Int())
	case *big.Int:
		x.Lsh(big.NewInt(d.Int64()-1<<62), d.UintN(9))
	case *netip.Addr:
		*x = oneOf(d.Rand, netip.Addr{}, netip.IPv6Loopback().WithZone("%"), netip.IPv4Unspecified())
	case *time.Time:
		*x = d.time()
	case *url.URL:
		if *x = (url.URL{Scheme: "https", Host: "shop.example"}); d.spoils() {
			x.Host += ":undefined"
		}
	case *family:
		x.Born = d.time()
		if i := 1 + d.IntN(6); i < v.NumField() {
			d.fill(v.Field(i))
		}
		if d.spoils() {
			x.Kids = append(x.Kids, family{Parent: x})
		}
	default:
		d.compound(v)
	}
}

func (d *drawing) compound(v reflect.Value) {
	fresh := func(t reflect.Type) reflect.Value {
		x := reflect.New(t).Elem()
		d.fill(x)
		return x
	}
	switch t := v.Type(); t.Kind() {
	case reflect.Pointer:
		if d.IntN(5) > 0 {
			v.Set(fresh(t.Elem()).Addr())
		}
	case reflect.Slice:
		for range d.IntN(3) {
			v.Set(reflect.Append(v, fresh(t.Elem())))
		}
	case reflect.Map:
		for i := range d.IntN(3) {
			if i == 0 { // package cbor would drop an empty map
				v.Set(reflect.MakeMap(t))
			}
			v.SetMapIndex(fresh(t.Key()), fresh(t.Elem()))
		}
	case reflect.Array:
		for _, e := range v.Seq2() {
			d.fill(e)
		}
	default:
		for _, f := range v.Fields() {
			d.fill(f)
		}
	}
}

// Exactly the unfit values are refused. The others stay unchanged, have the bytes of package cbor, and come back equal.
func TestRandomValuesOfRandomTypesComeBackOrAreRefused(t *testing.T) {
	enc, _ := library(t)
	const seeds = 2000
	refused := 0
	for seed := range uint64(seeds) {
		typ := drawType(rand.New(rand.NewPCG(seed, 0)), int(seed%5))
		draw := func(stored bool) (reflect.Value, bool) {
			d, v := drawing{Rand: rand.New(rand.NewPCG(seed, 1)), stored: stored}, reflect.New(typ)
			d.fill(v.Elem())
			return v, d.unfit
		}
		c := codec.NewDynamic(typ, false)
		v, unfit := draw(false)
		got, err := c.Encode(v)
		if unfit != (err != nil) {
			t.Fatalf("seed %d, %v: append: %v, want an error: %v", seed, typ, err, unfit)
		}
		if unfit {
			refused++
			continue
		}
		if twin, _ := draw(false); !reflect.DeepEqual(v.Interface(), twin.Interface()) {
			t.Fatalf("seed %d: append changed %v to %v", seed, twin, v)
		}
		decoded := reflect.New(typ)
		if err := c.Decode(got, decoded); err != nil {
			t.Fatalf("seed %d, %v: decode: %v", seed, typ, err)
		}
		stored, _ := draw(true)
		want, err := enc.Marshal(stored.Interface())
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d, %v: append = %q, want %q, %v", seed, typ, got, want, err)
		}
		if !alike(stored, decoded) {
			t.Fatalf("seed %d, %v: %+v came back as %+v", seed, typ, stored.Elem(), decoded.Elem())
		}
	}
	if refused < seeds/20 || refused > seeds/2 {
		t.Errorf("%d of %d values were refused, want enough of both kinds", refused, seeds)
	}
}

// alike compares times by instant and offset. Nil, empty, and a pointer to nil count as equal.
func alike(x, y reflect.Value) bool {
	switch a := x.Interface().(type) {
	case time.Time:
		b := y.Interface().(time.Time)
		return a.Equal(b) && a.Format("-070000") == b.Format("-070000")
	case big.Int:
		b := y.Interface().(big.Int)
		return a.Cmp(&b) == 0
	case url.URL, netip.Addr, int16, uint8, float64, string:
		return x.Equal(y)
	}
	equal := true
	switch x.Kind() {
	case reflect.Pointer:
		if y.IsNil() || x.IsNil() {
			return y.IsNil() && isNull(x)
		}
		return alike(x.Elem(), y.Elem())
	case reflect.Struct:
		for i := range x.NumField() {
			equal = equal && alike(x.Field(i), y.Field(i))
		}
	case reflect.Map:
		equal = x.Len() == y.Len()
		for k, e := range x.Seq2() {
			equal = equal && y.MapIndex(k).IsValid() && alike(e, y.MapIndex(k))
		}
	default:
		equal = x.Len() == y.Len()
		for i := range x.Len() {
			equal = equal && alike(x.Index(i), y.Index(i))
		}
	}
	return equal
}

func isNull(v reflect.Value) bool {
	return (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.IsNil() || v.Kind() == reflect.Pointer &&
		(v.IsNil() || isNull(v.Elem()))
}
