package saga

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// requireLevel returns an error unless the store's level allows all steps of a new saga. It asks for the
// children too, or the saga would run its earlier steps only to be undone when a child is refused.
func (r run) requireLevel(p *plan) error {
	for i := range p.active {
		s := &p.active[i]
		var err error
		switch s.sort {
		case sleepSort:
			err = r.bundle.Require(layout.Level8, sleepFeature)
		case childSort:
			err = r.bundle.Require(layout.Level7, childFeature)
			if err == nil {
				err = r.requireLevel(r.bundle.App().RulesOf(s.child.kind).(*plan))
			}
		}
		if s.condition != nil { // an older release would run the step in any case
			err = errors.Join(err, r.bundle.Require(layout.Level8, conditionFeature))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
