// Package typegen draws Go types that Sheaf can store, and values of them, for tests of the mapping to SQL.
// The same seed gives the same types and values.
package typegen

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"
	"uuid"

	googleuuid "github.com/google/uuid"
	"google.golang.org/protobuf/types/known/typepb"
)

// Generator draws from one seed.
type Generator struct{ random *rand.Rand }

// New returns the generator of a seed.
func New(seed uint64) *Generator { return &Generator{rand.New(rand.NewPCG(seed, 0))} }

func pick[T any](g *Generator, among ...T) T { return among[g.random.IntN(len(among))] }

func (g *Generator) oneIn(n int) bool { return g.random.IntN(n) == 0 }

// These are the types that package reflect cannot make.
type (
	// Tree contains itself.
	Tree struct {
		Name string
		Kids []Tree
		Next *Tree
	}
	// Pair is stored as a list.
	Pair struct {
		_     struct{} `cbor:",toarray"`
		Right *int16
		Left  string
	}
	// Audited embeds a struct and a pointer.
	Audited struct {
		Point
		*Audit
	}
	// Audit is embedded.
	Audit struct {
		By    string
		Count int
	}
	// Point can be the key of a map.
	Point struct{ X, Y int8 }
	// Level is a number with a name.
	Level uint8
)

// MarshalText gives the name.
func (l Level) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "level %d", l), nil }

// Struct draws a struct of one to six fields, whose columns all have different names.
func (g *Generator) Struct() reflect.Type { return g.structure(3) }

func (g *Generator) structure(depth int) reflect.Type {
	fields := make([]reflect.StructField, 1+g.random.IntN(6))
	for i := range fields {
		name := string(rune('Z' - i)) // the order of the names is not that of the fields
		tag := pick(g, "", "", "", `json:",omitzero"`, `json:"tNAME"`, `json:"t NAME.x"`, `cbor:"cNAME"`,
			`cbor:"cNAME" json:"jNAME"`, `cbor:"NAME" json:"-"`, `cbor:"NUMBER,keyasint"`)
		tag = strings.NewReplacer("NAME", name, "NUMBER", strconv.Itoa(i-1)).Replace(tag)
		fields[i] = reflect.StructField{Name: name, Type: g.anyType(depth - 1), Tag: reflect.StructTag(tag)}
	}
	return reflect.StructOf(fields)
}

func (g *Generator) anyType(depth int) reflect.Type {
	if depth <= 0 || g.oneIn(2) {
		return g.leaf()
	}
	inner := g.anyType(depth - 1)
	switch g.random.IntN(6) {
	case 0:
		return reflect.SliceOf(inner)
	case 1:
		return reflect.ArrayOf(2, inner)
	case 2:
		key := pick[any](g, "", int32(0), false, Point{}, uuid.UUID{}, [2]byte{})
		return reflect.MapOf(reflect.TypeOf(key), inner)
	case 3:
		if inner.Kind() != reflect.Pointer {
			return reflect.PointerTo(inner)
		}
	}
	return g.structure(depth)
}

func (g *Generator) leaf() reflect.Type {
	return reflect.TypeOf(pick[any](g,
		"", "", false, 0, int8(0), uint32(0), uint64(0), float32(0), 0.0, time.Time{}, time.Second, Level(0),
		[]byte{}, [3]byte{}, json.RawMessage{}, big.Int{}, new(big.Int), new(""), new(0),
		uuid.UUID{}, googleuuid.UUID{}, netip.Addr{}, net.IP{}, url.URL{},
		Tree{}, Pair{}, Audited{}, new(typepb.EnumValue)))
}
