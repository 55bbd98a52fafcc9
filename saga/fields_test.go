package saga

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestMessageThatWasOnlyReadHasNotChanged(t *testing.T) {
	type trip struct {
		Saga                 State
		Read, Changed, Empty *wrapperspb.Int64Value
	}
	f, err := fieldsOf(reflect.TypeFor[trip]())
	if err != nil {
		t.Fatal(err)
	}
	before := &trip{Read: wrapperspb.Int64(1), Changed: wrapperspb.Int64(1)}
	after := &trip{Read: wrapperspb.Int64(1), Changed: wrapperspb.Int64(2), Empty: wrapperspb.Int64(0)}
	proto.Size(after.Read) // fills its caches
	if got := f.differing(before, after); !slices.Equal(got, []string{"Changed", "Empty"}) {
		t.Errorf("got %q", got)
	}
}

func TestOnlyEmbeddedStructsAreMergedByField(t *testing.T) {
	type (
		pair  struct{ A, B int }
		Outer struct {
			pair
			time.Time
			Named pair
		}
		trip struct {
			Saga State
			Outer
		}
	)
	f, err := fieldsOf(reflect.TypeFor[trip]())
	if err != nil {
		t.Fatal(err)
	}
	got := &trip{Outer: Outer{pair{1, 1}, time.Unix(1, 1), pair{1, 1}}}
	set := &trip{Outer: Outer{pair{0, 2}, time.Unix(2, 0), pair{0, 2}}}
	f.merge(got, set, f.zero(), f.names)
	if got.pair != (pair{1, 2}) || !got.Equal(set.Time) || got.Named != set.Named {
		t.Errorf("got %v, %v and %v", got.pair, got.Time, got.Named)
	}
}
