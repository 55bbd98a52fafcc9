package agenda

import (
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// This file serves the stores of earlier releases of Sheaf. A command of sheaf leaves the format of a
// record as it is, so it must not write what that format lacks.

// NoID is the id of a command that began to wait under release v0.3.0, until its next try.
const NoID = "0"

// CheckLevel refuses a store whose format lacks the orders with a verb.
func CheckLevel(rec *ledger.Record, verb string) error {
	return rec.RequireLevel(layout.Level9, "the order to "+verb)
}

// keepsTimeOfResume reports whether the format of a record says when calls were resumed.
func keepsTimeOfResume(rec *ledger.Record) bool { return rec.Identity.Format >= steer.ResumeFormat }
