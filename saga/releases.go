package saga

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/backend"
)

// Retired returns the step for a release in which new sagas leave it out, while those that began with it
// still run it and undo it. Once all of those have ended, a later release can leave the step out
// without a stop of the cluster. Like any change of the steps, both need a higher App.Version there.
func (s Step[S]) Retired() Step[S] {
	s.step.retired = true
	return s
}

// retiredMark begins the name under which the app's shape lists a retired step.
const retiredMark = "retired "

// activeStep implements [inside.Bundle].ActiveStep.
func activeStep(part string, had func(part, field string) bool) string {
	var name string
	switch mark, step, _ := strings.Cut(part, " "); {
	case strings.HasPrefix(part, fromChildPrefix):
		name = strings.TrimPrefix(part, fromChildPrefix)
	case mark == tellSort || mark == waitSort || mark == sleepSort || mark == conditionMark:
		name = step
	case had(part, ".Insists") || had(part, ".Undone"): // a doRequest or an undoRequest
		name = part
	}
	undone := strings.TrimPrefix(name, undoing(""))
	if had(retiredMark+name, "") || had(retiredMark+undone, "") {
		return ""
	}
	return undone
}

// adopt completes a saga that a function of the program has converted.
func (p *plan) adopt(data any, convert func([]byte) (any, error)) error {
	s := p.fields.state(data)
	s.Private.FirstInput = cmp.Or(s.Private.FirstInput, s.Private.Input)
	s.Private.Input = 0 // the same input now has other bytes
	return p.convertSnapshots(s, convert)
}

// judge returns why this release cannot take a saga of an older version.
func (p *plan) judge(data any, stored []byte) error {
	s := p.fields.state(data)
	if s.Status == "" && hasBegun(stored) {
		change := fmt.Sprintf("the migration of the saga %s has left out its saga.State", p.kind.Name())
		return &backend.TypeError{Value: "state", Changes: []string{change}, Remedy: "copy that field"}
	}
	for _, x := range s.Steps {
		if !s.needs(x) {
			continue
		}
		deployed, err := p.stepFor(x)
		remedy := "keep it, with Step.Retired, until the sagas that began with it have ended"
		if err == nil && deployed.condition == nil && s.isUndecided(x) {
			err = conditionGone(x.Name)
			remedy = "keep saga.If, even with a condition that always holds, until no saga has that step ahead"
		}
		if err != nil {
			change := fmt.Sprintf("%v, and the saga %.200q needs it", err, p.typed.key(s.ID))
			return &backend.TypeError{Value: "state", Changes: []string{change}, Remedy: remedy}
		}
	}
	return nil
}

// hasBegun reports whether the encoded kind of any version embeds a State that has started, or has
// one as a field. Otherwise it is a draft, which the program's own commands have stored.
func hasBegun(kind []byte) bool {
	started := func(value []byte) bool {
		var s struct{ Private struct{ Token string } }
		return cbor.Unmarshal(value, &s) == nil && s.Private.Token != ""
	}
	var fields map[any]cbor.RawMessage
	_ = cbor.Unmarshal(kind, &fields) // what is no struct has no fields
	for _, field := range fields {
		if started(field) {
			return true
		}
	}
	return started(kind)
}
