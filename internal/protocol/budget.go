package protocol

import "time"

// budgetBurst is how many records may follow each other at once, so that the steps of a lone order do not wait.
const budgetBurst = 10

// budget is a token bucket for records. Each record spends a token, but only epochs and the progress
// of sinks wait for one. A term begins with a full bucket, so a failover does not wait.
type budget struct {
	gap    time.Duration // least time between two records on average; 0 for no bound
	paid   time.Duration // when the bucket is full again
	urgent bool          // the next epoch does not wait
}

// GiveBudget sets the least time between two records on average. It is no method, since those of
// [CoordinatorRules] are public.
func (c *CoordinatorRules) GiveBudget(gap time.Duration) { c.budget.gap = gap }

// Urge lets the next epoch pass the budget: a member is closing, or its memory is full.
func (c *CoordinatorRules) Urge() []Effect {
	c.budget.urgent = true
	return c.step()
}

// Paced reports whether an epoch is due, and waits only for the budget.
func (c *CoordinatorRules) Paced() bool {
	return c.overBudget() && c.attempts.open == nil && c.put == nil && c.mayOpen() && c.epochDue()
}

// spend leaves no debt for the records that did not wait, or answers would pay for them later.
func (b *budget) spend(now time.Duration) {
	b.paid = min(max(b.paid, now)+b.gap, now+budgetBurst*b.gap)
}

// refilled returns the time from which the bucket has a token.
func (b *budget) refilled() time.Duration { return b.paid - (budgetBurst-1)*b.gap }

// spent reports whether the bucket has no token.
func (b *budget) spent(now time.Duration) bool { return b.gap > 0 && now < b.refilled() }

// overBudget reports whether the next record should wait. A move does not, nor does the epoch that
// replaces what the store has lost.
func (c *CoordinatorRules) overBudget() bool {
	exempt := func() bool { return c.budget.urgent || c.closing || c.store.loss != nil || c.planner.due(c.rec, c.now) }
	return c.budget.spent(c.now) && !exempt()
}
