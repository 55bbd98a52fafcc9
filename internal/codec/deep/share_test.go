package deep_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/deep"
)

func TestTypesShareOnlyReferencesThatBothHave(t *testing.T) {
	type limits map[string]int
	type account struct {
		Limits limits
		Opened time.Time
		Parent *account
		Rate   *float64
	}
	for _, c := range []struct {
		other any
		want  bool
	}{
		{map[string]int{}, true},
		{&struct{ byPlan []map[string]int }{}, true},
		{[]*account{}, true},
		{[]float64{}, true},
		{[]int{}, false},
		{map[string]time.Time{}, false},
	} {
		if got := deep.MayShare(reflect.TypeFor[account](), reflect.TypeOf(c.other)); got != c.want {
			t.Errorf("with %T: got %v, want %v", c.other, got, c.want)
		}
	}
}
