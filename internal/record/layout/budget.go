package layout

// UseBudget is the advice for a number that [IsBudget] refuses.
const UseBudget = "use a number from 0.01 to 1000000, or leave it out"

// IsBudget reports whether a number of records a second is a valid setting. Zero is no bound.
func IsBudget(records float64) bool { return records == 0 || records >= 0.01 && records <= 1e6 }
