package steps

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// This file reads what earlier releases of Sheaf have stored.

// lacksMarks reports whether it is unknown how far the earlier runs have come. Release v0.6.0 marked no step
// as awaited. The frontier must be set.
func (r *Run) lacksMarks() bool {
	return r.frontier == none && !r.hold.Flags.Has(pending.Returned) && has(r.hold.Steps, (*Step).takesTime)
}

// majorRankOf returns the rank of a request without its third bit, which release v0.6.0 left to chance.
func majorRankOf(id uint64) rank { return rank(id>>rankShift) &^ 1 }
