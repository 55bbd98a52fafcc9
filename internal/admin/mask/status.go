package mask

import (
	"slices"

	"github.com/sheaf-go/sheaf/actors/api"
)

// Status returns a status with the same fields, whose texts are masked. The given one stays as it is.
func Status(st api.Status) api.Status {
	backup := st.Backup.Location // the status shows it anyway, and remedies name it

	st.Problems = slices.Clone(st.Problems)
	for i, p := range st.Problems {
		st.Problems[i].Err = errorAbout(backup, p.Err)
	}
	st.Peers = slices.Clone(st.Peers)
	for i, p := range st.Peers {
		st.Peers[i].Err = Error(p.Err)
	}
	st.Erasure.Step = textAbout(backup, st.Erasure.Step)
	st.Rejected.Reason = onlyPhrases(st.Rejected.Reason) // no words of the library precede it
	return st
}

// Overview is [Status] for a cluster.
func Overview(o api.Overview) api.Overview {
	o.Members = slices.Clone(o.Members)
	for i, m := range o.Members {
		o.Members[i].Status = Status(m.Status)
		o.Members[i].Silent = Text(m.Silent)
	}
	o.Incidents = slices.Clone(o.Incidents)
	for i, past := range o.Incidents {
		o.Incidents[i].Text = Text(past.Text)
	}
	o.Backup.Unread = Text(o.Backup.Unread)
	return o
}

// Error returns an error with a masked text; nil for nil. It wraps the given one, since the advice for
// a problem depends on its causes.
func Error(err error) error { return errorAbout("", err) }

func errorAbout(public string, err error) error {
	if err == nil {
		return nil
	}
	return &maskedError{text: textAbout(public, err.Error()), cause: err}
}

type maskedError struct {
	text  string
	cause error
}

func (e *maskedError) Error() string { return e.text }
func (e *maskedError) Unwrap() error { return e.cause }
