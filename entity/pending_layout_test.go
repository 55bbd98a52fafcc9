package entity

import (
	"reflect"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/items"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestItemsHaveTheLayoutOfPending(t *testing.T) {
	t.Parallel()
	released, stored, item := reflect.TypeFor[Pending](), reflect.TypeFor[pending.Stored](), reflect.TypeFor[items.Item]()
	if item.NumField() != 1 || item.Field(0).Type != stored {
		t.Fatalf("an item must consist of a %v", stored)
	}
	if released.Size() != stored.Size() || released.NumField() != stored.NumField() {
		t.Fatalf("%v and %v differ in their sizes", released, stored)
	}
	for i := range released.NumField() {
		a, b := released.Field(i), stored.Field(i)
		sameType := a.Type == b.Type || a.Type == reflect.TypeFor[Timer]() && a.Type.Kind() == b.Type.Kind()
		if a.Name != b.Name || a.Tag != b.Tag || a.Offset != b.Offset || !sameType {
			t.Errorf("field %d is %v in one, and %v in the other", i, a, b)
		}
	}
}
