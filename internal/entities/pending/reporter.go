package pending

import "errors"

// Reporter names an attempt that gives its entity commands with entity.Report. The reports of one
// attempt are a draft. A call stores the Reporter of the last report that has counted. A report and an
// outcome have theirs in [Head].Progress, and a report has the library's id of its call in [Head].ID.
//
// An attempt numbers its draft after the one that it has read before it began. So it can take over only
// from attempts that are really earlier, and that needs neither a clock nor a term. Of two attempts with
// one number, the first to report wins.
//
// It is zero in a call without reports, and in the outcome of an attempt that has seen and made none.
type Reporter struct {
	Draft   uint64 `cbor:"1,keyasint,omitempty"` // from 1
	Token   uint64 `cbor:"2,keyasint,omitempty"` // random; 0 if it has made no report
	Reports uint64 `cbor:"3,keyasint,omitempty"` // so far
}

// Why a report does not run. Other members know these by their texts.
var (
	ErrSuperseded = errors.New("the call has ended, or another attempt has taken it over")
	ErrOrphaned   = errors.New("the entity that made the call was deleted")
)

// ErrCutShort is in the error of an attempt whose report has failed. Its function may have had its effect.
var ErrCutShort = errors.New("the attempt was cut short")

// IsReport reports whether the head is that of a command from an attempt.
func (h *Head) IsReport() bool { return h.Progress != "" && h.Form.IsCommand() }

// Reporter returns that of a call, a report or an outcome.
func (h *Head) Reporter() Reporter { return ParseProgress(h.Progress).Reporter }

// Encode returns [Head].Progress for a report or an outcome.
func (r Reporter) Encode() string {
	if r == (Reporter{}) {
		return ""
	}
	return Progress{Reporter: r}.Encode()
}

// AdmitsReport reports whether a report continues the stored draft without a gap, or begins a later one.
func (r Reporter) AdmitsReport(next Reporter) bool {
	if next.Token == r.Token {
		return next.Reports == r.Reports+1
	}
	return next.Draft > r.Draft && next.Reports == 1
}

// AdmitsOutcome reports whether an attempt may end the call: no other has begun a draft since its start.
func (r Reporter) AdmitsOutcome(by Reporter) bool {
	return by.Token == r.Token || by.Draft > r.Draft
}
