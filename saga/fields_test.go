package saga

import (
	"reflect"
	"slices"
	"testing"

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
