package saga

import (
	"reflect"
	"strings"
	"testing"
)

type (
	tenant       string
	groupText    struct{}
	groupPointer struct{}
	groupResult  struct{}
)

func (groupText) CallGroup() tenant     { return "own" }
func (*groupPointer) CallGroup() string { return "own" }
func (groupResult) CallGroup() int      { return 1 }

func TestOptionalMethodOfASagaIsUsedOrNamed(t *testing.T) {
	for _, data := range []any{new(groupText), new(groupPointer), new(groupResult)} {
		err := wrongMethods(reflect.TypeOf(data).Elem())
		named := err != nil && strings.Contains(err.Error(), "the method Call")
		if used := groupOf(data) == "own"; used == named {
			t.Errorf("%T: used: %v, and the warning %v", data, used, err)
		}
	}
}
