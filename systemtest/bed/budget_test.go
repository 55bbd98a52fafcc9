//go:build slow

package bed_test

// drawBudget returns the records a second for the clusters of a schedule; 0 in two of three. It has
// dice of its own, so that a seed has the same faults with any budget.
func (w *world) drawBudget() float64 {
	budget := oneOf(newDice(w.seed, 3), 0, 0, 0, 0, 0, 0, 2., 5, 20)
	if budget > 0 {
		w.tracef("a budget of %v records a second", budget)
		w.count("clusters with a budget", 1)
	}
	return budget
}
