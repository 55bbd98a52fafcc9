package steps

import (
	"fmt"
	"slices"
	"strings"
)

// An operator may name fields, such as charge.Cents, in which the steps of a stuck command need not
// match. The step then stands as it was begun, and the method goes on with its new value.

// comparisonFor returns the comparison with a stored step that leaves those fields out.
func (r *Run) comparisonFor(stored *Step) comparison {
	c := comparison{had: stored.Fields}
	for accepted := range strings.FieldsSeq(r.hold.Accepted) {
		if field, is := strings.CutPrefix(accepted, stored.Name+"."); is {
			c.ignored = append(c.ignored, field)
		}
	}
	return c
}

// findAccepted returns the place among the steps that are left of the first that matches x without
// those fields, or none. That goes before an exact match, which may be a later step with the new value.
func (r *Run) findAccepted(x *Step, of Type) int {
	if r.hold.Accepted == "" || of == nil || r.comparisonFor(x).ignored == nil {
		return none
	}
	fresh, _ := of.Decode(x.identity()) // this codec has just written it
	fits := func(stored *Step) bool {
		if !x.isLike(stored) {
			return false
		}
		c := r.comparisonFor(stored)
		begun, err := of.Decode(stored.identity())
		return err == nil && c.equal(begun, fresh, "")
	}
	at := slices.IndexFunc(r.left, func(i int) bool { return fits(&r.hold.Steps[i]) })
	if at == none {
		return none
	}

	// If only those fields tell two steps of a round apart, x could be either.
	i := r.left[at]
	found := &r.hold.Steps[i]
	if has(r.hold.Steps, func(y *Step) bool { return y.Since == found.Since && !y.equals(found) && fits(y) }) {
		return none
	}
	begun, _ := of.Decode(found.identity())
	if c := (comparison{had: found.Fields}); !c.equal(begun, fresh, "") {
		r.noteDifference(i, &c)
		r.accepted = append(r.accepted, i)
	}
	return at
}

// Accepted names the steps that stand for others, with both values.
func (r *Run) Accepted() string {
	var all []string
	for _, i := range r.accepted {
		all = append(all, fmt.Sprintf("%v differs in %s", &r.hold.Steps[i], r.differing[i].text))
	}
	return strings.Join(all, "; ")
}
