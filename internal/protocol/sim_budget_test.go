package protocol_test

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/protocol"
)

// In about one of four worlds, coordinators have a budget of records, which members now and then urge
// them to pass. All invariants must hold all the same, and everything must be sealed in the end.

// budgetGap returns the least time between two records on average; 0 without a budget.
func (w *world) budgetGap() time.Duration {
	if w.mutation != noMutation || w.seed%29 >= 7 {
		return 0
	}
	return time.Duration(1+w.seed%29) * 10 * turn
}

// mayUrge checks that a coordinator which waits for its budget plans to continue within one gap.
func (p *process) mayUrge() {
	w := p.w
	if p.coord == nil || !p.up || !p.coord.Paced() {
		return
	}
	w.count("paced")
	at, plans := p.coord.Deadline()
	givesWayUntil, _ := protocol.PauseOf(p.coord)
	if !plans || at > max(w.now+w.budgetGap(), givesWayUntil) {
		failf("liveness: %s waits for its budget for more than %v", w.who(p.self), w.budgetGap())
	}
	if !w.quiet && w.chance(.02) {
		p.carry(p.coord.Urge())
	}
}
