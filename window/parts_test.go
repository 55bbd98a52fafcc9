package window_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/partition/step"
	"github.com/sheaf-go/sheaf/window"
)

func TestPartsAreFoundWhereverTheyAre(t *testing.T) {
	type nested struct {
		window.Timers
		Next *nested
	}
	var state struct {
		own      window.Open[int]
		sides    window.Sides[int, int]
		ordered  *window.Ordered[int, int]
		expiring window.Expiring[int]
		byName   map[string]window.Open[int]
		nested   nested
		balance  int
	}
	parts := step.PartsOf(&state)
	state.own = window.Open[int]{{}}
	state.balance = 1
	if !parts.AreSeveral() || parts.UsesOther(&state, &state.own) {
		t.Error("want several parts, of which no other is in use")
	}

	alone := state
	for name, use := range map[string]func(){
		"Sides":    func() { state.sides.Left = []window.Waiting[int]{{}} },
		"Ordered":  func() { state.ordered = &window.Ordered[int, int]{State: 1} },
		"Expiring": func() { state.expiring.Until = 1 },
		"a map":    func() { state.byName = map[string]window.Open[int]{"a": {{}}} },
		"Timers":   func() { state.nested.Timers = window.Timers{{}} },
	} {
		state = alone
		use()
		if !parts.UsesOther(&state, &state.own) {
			t.Errorf("%s is not found", name)
		}
	}
	if step.PartsOf(new(window.Ordered[int, window.Timers])).AreSeveral() {
		t.Error("the part of an inner turn counts for the outer one")
	}
}
