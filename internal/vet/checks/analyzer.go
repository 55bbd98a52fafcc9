package checks

import (
	"fmt"
	"go/ast"
	"go/token"

	"golang.org/x/tools/go/analysis"

	"github.com/sheaf-go/sheaf/internal/vet/effects"
	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// check finds one sort of mistake in a package.
type check struct {
	name string
	run  func(*pass)
}

func all() []check {
	return []check{
		{"unlisted", checkUnlisted},
		{"blocks", inTurns(checkBlocks)},
		{"row", inTurns(checkRow)},
		{"lost", inCommands(checkLost)},
		{"refused", inTurns(checkRefused)},
		{"differs", inTurns(checkDiffers)},
		{"place", inTurns(checkPlace)},
		{"word", checkWord},
		{"atomic", checkAtomic},
		{"undo", checkUndo},
		{"undoing", inTurns(checkUndoing)},
		{"loser", inTurns(checkLoser)},
		{"abort", inCommands(checkAbort)},
		{"timer", inTurns(checkTimer)},
		{"repeat", inTurns(checkRepeat)},
		{"until", inTurns(checkUntil)},
		{"deadline", inTurns(checkDeadline)},
		{"failed", inTurns(checkFailed)},
		{"key", checkKey},
		{"context", checkContext},
		{"undone", checkUndone},
		{"like", checkLike},
		{"scan", checkScan},
	}
}

// Names returns the names of all checks.
func Names() (names []string) {
	for _, c := range all() {
		names = append(names, c.name)
	}
	return names
}

// inTurns runs a check on each function that takes a turn.
func inTurns(run func(*pass, *source.Function)) func(*pass) {
	return func(p *pass) {
		for _, f := range p.Functions {
			if f.Turn != nil {
				run(p, f)
			}
		}
	}
}

// inCommands runs a check on each method Apply and Answer. Only there an error surely refuses the
// command, while the caller of a helper may handle it.
func inCommands(run func(*pass, *source.Function)) func(*pass) {
	return inTurns(func(p *pass, f *source.Function) {
		if f.Command() != nil {
			run(p, f)
		}
	})
}

// NewAnalyzer returns one analyzer with all checks, since they share their facts.
func NewAnalyzer() *analysis.Analyzer {
	return &analysis.Analyzer{
		Name:      "sheaf",
		Doc:       "find mistakes in programs that use Sheaf's entities",
		URL:       "https://" + source.Library + "/blob/main/docs/reference/checks.md",
		Run:       run,
		FactTypes: []analysis.Fact{new(parts.Fact), new(effects.Summary), new(lateError)},
	}
}

func run(unit *analysis.Pass) (any, error) {
	if !isWorthReading(unit) {
		return nil, nil
	}
	p := &pass{Package: source.New(unit), reported: map[token.Pos]bool{}, lateErrors: map[*source.Function]lateError{}}
	p.listing = parts.Collect(p.Package)
	p.effects = effects.Summarize(p.Package)
	p.readSilences()
	for _, c := range all() {
		p.check = c.name
		clear(p.reported)
		c.run(p)
	}
	return nil, nil
}

// isWorthReading reports whether a package is the program's own, or has to do with entities. Others
// stay opaque: a logger may well open a file, and still be fit for a turn.
func isWorthReading(unit *analysis.Pass) bool {
	if len(unit.Files) == 0 || !source.IsProgram(unit.Pkg.Path()) {
		return false
	}
	// Only a module that is being worked on has a path and no version.
	if m := unit.Module; m != nil && m.Path != "" && m.Path != "std" && m.Version == "" {
		return true
	}
	for _, imported := range unit.Pkg.Imports() {
		if imported.Path() == source.EntityPath || unit.ImportPackageFact(imported, new(parts.Fact)) {
			return true
		}
	}
	return false
}

// pass is the work on one package.
type pass struct {
	*source.Package
	listing  *parts.Listing
	effects  *effects.Table
	silences map[silence]bool

	lateErrors map[*source.Function]lateError // of the helpers that were read

	check    string             // the one that runs
	reported map[token.Pos]bool // by that check
}

// report reports a mistake of the running check, once for a position.
func (p *pass) report(at ast.Node, format string, args ...any) {
	p.reportWithFix(at, nil, format, args...)
}

// reportWithFix is report with edits that remove the mistake. They may be nil.
func (p *pass) reportWithFix(at ast.Node, edits []analysis.TextEdit, format string, args ...any) {
	if !p.reported[at.Pos()] && !p.isSilenced(at) {
		p.reported[at.Pos()] = true
		p.emit(at, edits, fmt.Sprintf(format, args...))
	}
}

// emit reports without a condition. The message ends with the check's name, which go vet would not
// print otherwise, and which a user needs for a silencing comment.
func (p *pass) emit(at ast.Node, edits []analysis.TextEdit, message string) {
	diagnostic := analysis.Diagnostic{Pos: at.Pos(), Category: p.check, Message: message + " (" + p.check + ")"}
	if len(edits) > 0 {
		diagnostic.SuggestedFixes = []analysis.SuggestedFix{{Message: "Write the right form", TextEdits: edits}}
	}
	p.Report(diagnostic)
}

func insert(at token.Pos, text string) analysis.TextEdit {
	return analysis.TextEdit{Pos: at, End: at, NewText: []byte(text)}
}
