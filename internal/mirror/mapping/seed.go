package mapping

import (
	"fmt"

	"github.com/zeebo/xxh3"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// revision must rise with each change of this package that gives the same bytes other values. Each
// mirror then writes its rows again.
const revision = 1

func seedOf(columns []Column, value *codec.Outline) uint64 {
	s := seeder{hash: xxh3.NewSeed(revision), met: map[*codec.Outline]int{}}
	for _, c := range columns {
		fmt.Fprintf(s.hash, "%q %d\n", c.Name, c.Type)
	}
	s.add(value)
	return s.hash.Sum64()
}

// seeder hashes all of an outline that decides a value.
type seeder struct {
	hash *xxh3.Hasher
	met  map[*codec.Outline]int // numbers them, so that a cycle ends
}

func (s seeder) add(o *codec.Outline) {
	if number, met := s.met[o]; met || o == nil {
		fmt.Fprintln(s.hash, met, number)
		return
	}
	s.met[o] = len(s.met)
	fmt.Fprintf(s.hash, "(%d %d %t %q %q\n", o.Sort, o.Size, o.ByOrder, o.TypeName, []byte(o.Zero))
	if o.Message != nil {
		described, _ := protovalue.Describe([]protoreflect.MessageDescriptor{o.Message.Descriptor()}) // cannot fail
		fmt.Fprintf(s.hash, "%q\n", described)
	}
	s.add(o.Key)
	s.add(o.Elem)
	for _, f := range o.Fields {
		if !f.Hidden {
			fmt.Fprintf(s.hash, "%q %d %q %q\n", []byte(f.Key), f.Order, f.InJSON, f.Via)
			s.add(f.Of)
		}
	}
	fmt.Fprintln(s.hash, ")")
}
