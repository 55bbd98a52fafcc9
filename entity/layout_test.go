//go:build slow

package entity_test

import (
	"reflect"
	"testing"

	"github.com/sheaf-go/sheaf/entity"
)

// The rules of a turn see every State as a State[struct{}] that begins at its field Pending.
func TestFieldsOfTheLibraryHaveOneLayoutForAllKinds(t *testing.T) {
	bare := reflect.TypeFor[entity.State[struct{}]]()
	state := reflect.TypeFor[entity.State[struct{ A, B, C *int }]]()
	first, _ := state.FieldByName("Pending")
	for field := range state.Fields() {
		if same, _ := bare.FieldByName(field.Name); field.Name != "Of" {
			want(t, "the offset of "+field.Name, field.Offset-first.Offset, same.Offset)
		}
	}
}
