package probe

import (
	"context"
	"errors"
	"io/fs"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/continuous"
)

// OfBackup returns the findings on the location of a config's continuous backup; none if it has none.
// A program runs whatever happens there, so each fault is only a warning.
func OfBackup(ctx context.Context, state backend.Config, doing func(what string)) []Finding {
	const subject = "backup"
	if state.Backup == "" {
		return nil
	}
	if mistake := continuous.AdviceOnSetting(state.Backup); mistake != nil {
		return []Finding{{subject, Warning, mistake.Error()}}
	}

	r, err := runIn(ctx, continuous.Location(state), false, func(what string) { doing(subject + ": " + what) })
	if r == nil && errors.Is(err, fs.ErrNotExist) {
		return []Finding{{subject, Unchecked, "its directory does not exist yet: the program makes it"}}
	}
	var findings []Finding
	if r != nil {
		findings = r.Findings
	}
	for i := range findings {
		f := &findings[i]
		f.Check = subject + ": " + f.Check
		if f.Outcome == Failed {
			f.Outcome = Warning
			f.Detail = "do not keep a backup there: " + f.Detail
		}
	}
	if err != nil {
		findings = append(findings, Finding{subject, Warning, err.Error()})
	}
	return findings
}
