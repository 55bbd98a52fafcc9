package driver

import (
	"cmp"
	"fmt"
	"go/token"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/checker"

	"github.com/sheaf-go/sheaf/internal/vet/checks"
)

// Report is one mistake.
type Report struct {
	Position token.Position
	Check    string
	Message  string // it ends with the name of the check

	edits []edit // the fix, if there is one
}

// Format returns the report as one line. It names a file below a folder by its relative path.
func (r Report) Format(dir string) string {
	place := strings.TrimPrefix(r.Position.String(), dir+string(filepath.Separator))
	return place + ": " + r.Message
}

// Check returns the mistakes of the program, in the order of its files and lines.
func (p *Program) Check() ([]Report, error) {
	graph, err := checker.Analyze([]*analysis.Analyzer{checks.NewAnalyzer()}, p.roots, nil)
	if err != nil {
		return nil, err
	}
	var reports []Report
	for _, action := range graph.Roots {
		if action.Err != nil {
			return nil, fmt.Errorf("check %s: %w", action.Package.PkgPath, action.Err)
		}
		for _, diagnostic := range action.Diagnostics {
			reports = append(reports, p.reportOf(diagnostic))
		}
	}

	// A package with tests is checked twice, with and without them. Of two equal reports, keep one with
	// a fix.
	slices.SortStableFunc(reports, func(a, b Report) int {
		return cmp.Or(compare(a, b), cmp.Compare(len(b.edits), len(a.edits)))
	})
	return slices.CompactFunc(reports, func(a, b Report) bool { return compare(a, b) == 0 }), nil
}

func compare(a, b Report) int {
	return cmp.Or(
		cmp.Compare(a.Position.Filename, b.Position.Filename),
		cmp.Compare(a.Position.Offset, b.Position.Offset),
		cmp.Compare(a.Message, b.Message),
	)
}

func (p *Program) reportOf(d analysis.Diagnostic) Report {
	r := Report{Position: p.files.Position(d.Pos), Check: d.Category, Message: d.Message}
	for _, fix := range d.SuggestedFixes {
		for _, e := range fix.TextEdits {
			file := p.files.File(e.Pos)
			// With cgo, the checks see a copy in the go command's cache. That must not be edited.
			if file.Name() != p.files.Position(e.Pos).Filename {
				r.edits = nil
				return r
			}
			r.edits = append(r.edits, edit{file.Name(), file.Offset(e.Pos), file.Offset(e.End), string(e.NewText)})
		}
	}
	return r
}
