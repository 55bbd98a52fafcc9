// Package mask takes a program's data out of what the monitor shows to anybody.
//
// Figures, kinds, names and the library's remedies stay. A key is hidden, and so is the whole text of
// an error, since nothing in a text tells whose words it has. Only the kinds of [isLibrarysOwn] keep their texts.
//
// So a problem may have names in its field Doing, but a key or a value only in its error. The test
// of this package lists each text of an overview that stays, and fails for a new one.
package mask

import (
	"errors"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/admin/findings"
	"github.com/sheaf-go/sheaf/internal/engine/local"
)

// Hidden stands for a key, or for a short text that may name one.
const Hidden = "[hidden]"

// ErrHidden stands for an error. It wraps nothing, since a cause may quote data too.
var ErrHidden = errors.New("[hidden: see the member's log, or set monitor.Options.States]")

// isLibrarysOwn reports whether the texts of a kind of findings never have a key, a value or an error of the program.
func isLibrarysOwn(kind string) bool {
	switch kind {
	case string(api.ProblemMember), string(api.ProblemCertificate), string(api.ProblemLag):
		return true
	}
	return false
}

// Status returns a status with the same figures, and without the program's data. The given one stays as it is.
func Status(st api.Status) api.Status {
	st.Problems = slices.Clone(st.Problems)
	for i, p := range st.Problems {
		if !isLibrarysOwn(string(p.Kind)) {
			st.Problems[i].Err = ErrHidden
		}
	}
	if len(st.Held) > 0 {
		st.Held = []string{Hidden} // a full queue is named by its entity
	}
	st.Erasure.Step = hide(st.Erasure.Step)
	st.Rejected.Reason = hide(st.Rejected.Reason)
	return st
}

// Overview is [Status] for a cluster.
func Overview(o api.Overview) api.Overview {
	o.Members = slices.Clone(o.Members)
	for i := range o.Members {
		m := &o.Members[i]
		m.Status = Status(m.Status)
		m.Incidents = incidents(m.Incidents)
		m.HotKeys = slices.Clone(m.HotKeys)
		for k := range m.HotKeys {
			m.HotKeys[k].Key = Hidden
		}
	}
	o.Incidents = incidents(o.Incidents)
	o.Backup.Unread = hide(o.Backup.Unread)
	return o
}

func incidents(all []api.Incident) []api.Incident {
	all = slices.Clone(all)
	for i, past := range all {
		switch past.Kind {
		case local.IncidentFailover, local.IncidentMember, local.IncidentRepair: // these have only names
		case local.IncidentProblem:
			doing, _, _ := strings.Cut(past.Text, ": ") // the problem's error follows
			all[i].Text = doing + ": " + Hidden
		default:
			all[i].Text = Hidden
		}
	}
	return all
}

// Findings returns the findings of an overview that is not masked, without the program's data.
func Findings(all []findings.Finding) []findings.Finding {
	all = slices.Clone(all)
	for i, f := range all {
		switch {
		case f.Kind == findings.KindHotKey: // its detail has only figures
			all[i].Title = Hidden
		case !isLibrarysOwn(f.Kind):
			all[i].Detail = hide(f.Detail)
		}
	}
	return all
}

// hide leaves an empty text empty, since that says that nothing is wrong.
func hide(text string) string {
	if text == "" {
		return ""
	}
	return ErrHidden.Error()
}
