package dispatch

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// This file reads what earlier releases of Sheaf have stored.

// lacksLifeOfTry reports whether the progress of a call counts an unfinished try, and does not say how long
// that has lasted. Release v0.7.0 stored neither Lived nor Runs.
func lacksLifeOfTry(p *pending.Progress) bool { return p.Unfinished > 0 && p.Lived == 0 }
