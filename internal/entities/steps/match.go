package steps

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// A step is known by its receiver, its type and its fields, and not by its place in the method. So a
// fan-out may range over a map. Equal steps are taken in their order.

// Type is that of the body of a step.
type Type interface {
	// Decode returns the value of a body.
	Decode(body []byte) (reflect.Value, error)
}

// differences is the part of a [Run] that notes how it departs from the earlier ones.
type differences struct {
	differing map[int]difference // by the index of a stored step: from a new one that is like it
	accepted  []int              // indexes of the stored steps that stand for others; see accept.go
	moved     map[string]bool    // the types of which the run has offered another value than is stored
	shifted   error              // why a stored step or value may have gone to the wrong place
}

// difference is where two steps differ.
type difference struct {
	field string // such as "charge.Cents"; empty if their type is no struct
	text  string // with both values
}

// takeStored returns the index of the step that an earlier run has started for x, or none. It returns
// each only once.
func (r *Run) takeStored(x *Step, of Type) int {
	at := r.findAccepted(x, of)
	if at == none {
		at = slices.IndexFunc(r.left, func(i int) bool { return x.equals(&r.hold.Steps[i]) })
	}
	if at == none && of != nil {
		at = r.findClosest(x, of)
	}
	if at == none {
		return none
	}
	index := r.left[at]
	copy(r.left[1:], r.left[:at]) // usually it is the first
	r.left = r.left[1:]

	if x.Sort == Value && !sameResult(x, &r.hold.Steps[index]) {
		if r.moved == nil {
			r.moved = map[string]bool{}
		}
		r.moved[string(x.Body)] = true
	}
	return index
}

// sameResult reports whether the results of two steps differ at most in the names of zones.
func sameResult(x, y *Step) bool {
	return x.Head.Result == y.Head.Result || codec.EqualWithoutZones([]byte(x.Head.Result), []byte(y.Head.Result))
}

// findClosest returns the place among the steps that are left of one that has other bytes than x for
// the same request, or none. A migration writes other bytes, and a release may have added a field,
// which it now sets. If several fit, the one with the most such fields loses.
func (r *Run) findClosest(x *Step, of Type) (at int) {
	at, fewest := none, math.MaxInt
	unlike, unlikeIn := none, comparison{}
	var fresh reflect.Value
	for n, i := range r.left {
		stored := &r.hold.Steps[i]
		if !x.isLike(stored) {
			continue
		}
		begun, err := of.Decode(stored.identity())
		if err != nil {
			continue // it has a field that this release lacks
		}
		if !fresh.IsValid() {
			fresh, _ = of.Decode(x.identity()) // this codec has just written it
		}

		c := comparison{had: stored.Fields}
		switch equal := c.equal(begun, fresh, ""); {
		case equal && c.added < fewest:
			at, fewest = n, c.added
		case !equal && unlike == none && r.differing[i].text == "":
			// Name a field that an operator has not accepted yet, if there is one.
			unlike, unlikeIn = i, c
			if rest := r.comparisonFor(stored); !rest.equal(begun, fresh, "") {
				unlikeIn = rest
			}
		}
	}
	if at == none && unlike != none {
		r.noteDifference(unlike, &unlikeIn)
	}
	return at
}

func (r *Run) noteDifference(i int, c *comparison) {
	d := difference{text: "its body"}
	if c.field != "" {
		d.field = r.hold.Steps[i].Name + "." + c.field
		then, now := show(c.then, r.ShowsTexts), show(c.now, r.ShowsTexts)
		d.text = fmt.Sprintf("the field %s (then %s, now %s)", c.field, then, now)
	}
	if r.differing == nil {
		r.differing = map[int]difference{}
	}
	r.differing[i] = d
}

// checkNew looks whether a step that is not stored casts doubt on an earlier match.
func (r *Run) checkNew(x *Step) {
	// Values are told apart only by their order. The new one may be any of its type, unless all the
	// others are what the run has offered for them.
	if x.Sort == Value && len(r.left) > 0 && r.moved[string(x.Body)] {
		const text = "it remembers one more %s, and so may mix them up: give the new value a type of its own"
		r.shifted = &UnfollowedError{Err: fmt.Errorf(text, x.Body)}
	}

	// This is the step that has begun. So the one for which it has stood was a further step.
	for _, i := range r.accepted {
		if x.equals(&r.hold.Steps[i]) {
			r.shifted = r.omitted(i)
		}
	}
}

// omitted returns the fault of a run that has not started the stored step at an index.
func (r *Run) omitted(i int) *UnfollowedError {
	text := fmt.Sprintf("an earlier run has started %v, and this run has not", &r.hold.Steps[i])
	d, differs := r.differing[i]
	if differs {
		text += ", or with another value in " + d.text
	}
	if twin := r.hold.swappable(); twin != nil {
		text += fmt.Sprintf("; it has %v several times, and a loop over a map would swap their results", twin)
	}
	return &UnfollowedError{Err: errors.New(text), Field: d.field}
}

// swappable returns a step that has begun together with an equal one, and has another result; nil if
// there is none.
func (h *Hold) swappable() *Step {
	type identity struct {
		target, body uint64
		since        int64
	}
	results := map[identity]string{}
	return first(h.Steps, func(x *Step) bool {
		id := identity{x.target(), xxh3.Hash(x.identity()), x.Since}
		other, seen := results[id]
		results[id] = x.Head.Result
		return x.isOutside() && seen && other != x.Head.Result
	})
}
