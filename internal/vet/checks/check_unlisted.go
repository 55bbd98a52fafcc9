package checks

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkUnlisted finds a command, a call, a visit, a collection, a saga or a dependency that the
// program uses, and that its app does not list. The program compiles and opens, and fails only when
// it gets there: perhaps after a step that has charged a card.
//
// The fix adds commands, visits and collections. Only the author knows the function of a call, the steps of a
// saga and the value of a dependency.
func checkUnlisted(p *pass) {
	isExcused := func(use parts.Use) bool { return use.At != nil && p.isSilenced(use.At) }
	for _, use := range p.listing.Judge(isExcused) {
		app := p.appFor(use)
		at, subject := use.At, use.Short
		if at == nil {
			// A pass can report only in its own package, so the message names the place of the use.
			at, subject = p.Files[0].Name, use.Short+" of "+use.Place
			if app != nil {
				at = app
			}
		}
		if !p.isSilenced(at) {
			p.emit(at, p.addPart(use, app), unlistedMessage(use, subject))
		}
	}
}

func unlistedMessage(use parts.Use, subject string) string {
	harm, part := "it cannot be given", fmt.Sprintf("entity.%s[%s]()", use.Sort, use.Short)
	switch use.Sort {
	case parts.Calls:
		harm, part = "the turn panics", "entity.Calls(function, limits)"
	case parts.Provide:
		harm, part = "the turn panics", "entity.Provide(value)"
	case parts.Collection:
		harm, part = "each use of it fails", use.Short+".Part()"
	case parts.Joins:
		harm = "it cannot join"
	case parts.Saga:
		harm, part = "it cannot be started", "saga.New(keep, steps...)"
	}
	return fmt.Sprintf("the app does not list %s, so %s; pass %s to entity.NewApp", subject, harm, part)
}

// appFor returns the call in this package that makes the app of a use. It is nil if that is not clear.
func (p *pass) appFor(use parts.Use) *ast.CallExpr {
	apps := p.listing.AppsOf(use.Kind)
	// Of several apps, the one beside the use is the likeliest, and then one that is not a test's.
	if len(apps) > 1 && use.At != nil {
		isElsewhere := func(app *ast.CallExpr) bool { return p.Outermost(app) != p.Outermost(use.At) }
		if beside := slices.DeleteFunc(slices.Clone(apps), isElsewhere); len(beside) > 0 {
			apps = beside
		}
	}
	if len(apps) > 1 {
		apps = slices.DeleteFunc(apps, func(app *ast.CallExpr) bool { return p.isInTest(app) })
	}
	if len(apps) != 1 {
		return nil
	}
	return apps[0]
}

func (p *pass) isInTest(n ast.Node) bool {
	return strings.HasSuffix(p.Fset.Position(n.Pos()).Filename, "_test.go")
}

// addPart returns the edit that lists a command or a collection, or nil.
func (p *pass) addPart(use parts.Use, app *ast.CallExpr) []analysis.TextEdit {
	last := p.lastPart(use.Kind, app)
	if last == nil || use.Object == nil {
		return nil
	}
	// The code of a program cannot name what its tests declare.
	isOfTest := strings.HasSuffix(p.Fset.Position(use.Object.Pos()).Filename, "_test.go")
	part, ok := p.spellPart(use, last)
	if !ok || isOfTest && !p.isInTest(last) {
		return nil
	}
	if p.Line(last) > p.Line(p.Parent(last)) { // the list has several lines
		return []analysis.TextEdit{insert(last.End(), ",\n"+part)}
	}
	return []analysis.TextEdit{insert(last.End(), ", "+part)}
}

// lastPart returns the expression after which a part for a kind can be added, or nil.
func (p *pass) lastPart(kind string, app *ast.CallExpr) (last ast.Expr) {
	if app != nil && !app.Ellipsis.IsValid() {
		return app.Args[len(app.Args)-1]
	}
	// The parts are collected in a slice, so look for a list that has a command of the kind.
	for _, call := range p.AllCalls {
		if !p.Is(call, "entity.Applies", "entity.Answers") || source.TypeName(p.TypeArgs(call)[1]) != kind {
			continue
		}
		_, isInLiteral := p.Parent(call).(*ast.CompositeLit)
		isInList := isInLiteral || p.IsBuiltin(p.Parent(call), "append")
		if isInList && (last == nil || !p.isInTest(call)) {
			last = call
		}
	}
	return last
}

// spellPart returns the part for a use as it must be written at a node.
func (p *pass) spellPart(use parts.Use, at ast.Node) (string, bool) {
	name, canName := p.Spell(use.Object, at)
	switch use.Sort {
	case parts.Collection:
		return name + ".Part()", canName
	case parts.Applies, parts.Answers, parts.Joins:
		function, canCall := p.SpellEntity(string(use.Sort), at)
		// A use knows only the name of a generic command, and not its type arguments.
		command, ok := use.Object.Type().(*types.Named)
		isPlain := ok && command.TypeParams().Len() == 0
		// A type with both methods needs one part, and may have the other one already.
		hasBoth := source.Method(use.Object.Type(), "Apply") != nil && source.Method(use.Object.Type(), "Answer") != nil
		return function + "[" + name + "]()", canName && canCall && isPlain && !hasBoth
	}
	return "", false
}
