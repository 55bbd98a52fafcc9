package shared_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/shared"
)

func TestValueLastsWhileItsKeyIsHeld(t *testing.T) {
	t.Parallel()
	var values shared.Values[string, int]
	computed := 0
	next := func() int {
		computed++
		return computed
	}
	a, b := values.Holder(), values.Holder()
	for i, step := range []struct {
		holder *shared.Holder[string, int]
		key    string
		want   int
	}{{a, "x", 1}, {a, "x", 1}, {b, "x", 1}, {a, "y", 2}, {a, "x", 1}, {b, "y", 3}} {
		if got := step.holder.Hold(step.key, next); got != step.want {
			t.Errorf("step %d: got value %d, want %d", i, got, step.want)
		}
	}
	b.Release()
	b.Release()
	if got := a.Hold("y", next); got != 4 {
		t.Errorf("after its last holder has left: got value %d, want a new one", got)
	}
}
