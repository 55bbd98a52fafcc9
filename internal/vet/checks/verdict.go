package checks

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/cfg"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// A verdict is a part of a reply that can say that nothing was done, such as a status "declined". Which of its values
// says so is not known. The program shows it: with that value, the method can only refuse.

// withoutDeclined returns the blocks that can follow a branch, except one that a verdict has chosen, and that can
// only refuse while the other can succeed.
func (s *success) withoutDeclined(at visit) []*cfg.Block {
	next := s.successors(at)
	// In a later round, the effect of the first stands whatever the verdict is.
	if !s.trustsReply || at.isLater || len(next) != 2 {
		return next
	}
	for i, arm := range next {
		other := next[1-i]
		isChosen := s.needsVerdict(conditionOf(at.block), i == 0)
		if isChosen && !s.canSucceed(arm, map[*cfg.Block]bool{}) && s.canSucceed(other, map[*cfg.Block]bool{}) {
			return []*cfg.Block{other}
		}
	}
	return next
}

// canSucceed reports whether a block has a way to a return whose error may be nil, without another try of the step.
func (s *success) canSucceed(block *cfg.Block, seen map[*cfg.Block]bool) bool {
	triesAgain := slices.ContainsFunc(block.Nodes, func(n ast.Node) bool { return source.Within(s.step, n) })
	if seen[block] || triesAgain {
		return false
	}
	seen[block] = true
	if ret := block.Return(); ret != nil {
		err := s.ErrorOf(ret, s.f)
		return err == nil || s.effects.MayBeNil(err) && s.refusalOf(s.Parent(ret), s.f) == nil
	}
	return slices.ContainsFunc(s.successors(visit{block: block}), func(next *cfg.Block) bool {
		return s.canSucceed(next, seen)
	})
}

// needsVerdict reports whether a condition can get a value only through a verdict, once the step has succeeded.
func (s *success) needsVerdict(condition ast.Expr, value bool) bool {
	if known, isKnown := s.evaluate(condition); isKnown {
		return known != value
	}
	if clause, ok := s.Parent(condition).(*ast.CaseClause); ok {
		if choice, ok := s.Parent(s.Parent(clause)).(*ast.SwitchStmt); ok && choice.Tag != nil {
			return s.readsVerdict(choice.Tag)
		}
	}
	switch e := ast.Unparen(condition).(type) {
	case *ast.Ident:
		if definition := s.definitionOf(e); definition != nil {
			return s.needsVerdict(definition, value)
		}
	case *ast.UnaryExpr:
		return s.needsVerdict(e.X, !value)
	case *ast.BinaryExpr:
		if e.Op != token.LAND && e.Op != token.LOR {
			break
		}
		left, right := s.needsVerdict(e.X, value), s.needsVerdict(e.Y, value)
		if value == (e.Op == token.LOR) {
			return left && right // either side alone gives this value
		}
		return left || right
	}
	return s.readsVerdict(condition)
}

// readsVerdict reports whether a verdict is among the variables of an expression.
func (s *success) readsVerdict(e ast.Expr) bool {
	return slices.ContainsFunc(s.variablesIn(e), s.isVerdict)
}

// judgesReply reports whether an error comes from a function that can succeed, and that gets nothing but verdicts.
func (s *success) judgesReply(err ast.Expr) bool {
	if !s.trustsReply || !s.effects.MayBeNil(err) {
		return false
	}
	variables := s.variablesIn(s.Origin(err))
	isOther := func(name *ast.Ident) bool { return !s.isVerdict(name) }
	return len(variables) > 0 && !slices.ContainsFunc(variables, isOther)
}

// isVerdict reports whether one use of a variable reads a verdict. A number, such as a price, is none.
func (s *success) isVerdict(name *ast.Ident) bool {
	if source.IsError(s.TypesInfo.TypeOf(name)) {
		return s.judgesReply(name)
	}
	// Of reply.Lines[0].Cents, only the last field counts.
	var read ast.Expr = name
	for outer := range s.Around(name, s.f) {
		part, ok := outer.(ast.Expr)
		if !ok || s.Root(part) != s.Object(name) {
			break
		}
		read = part
	}
	// A declared type of numbers can be a list of constants, so only a plain one is ruled out.
	if basic, ok := types.Unalias(s.TypesInfo.TypeOf(read)).(*types.Basic); ok && basic.Info()&types.IsNumeric != 0 {
		return false
	}
	return s.isFromStep(name, s.step) || s.readsVerdict(s.definitionOf(name))
}

// definitionOf returns the only value that a variable gets, or nil. The reply of a step is no such value: it does
// not follow from the request.
func (s *success) definitionOf(name *ast.Ident) ast.Expr {
	value := s.LastAssignment(name).Value
	if len(s.Assignments(s.Object(name))) != 1 || s.HasCall(value, s.effects.Waits) {
		return nil
	}
	return value
}

// variablesIn returns the uses of variables in an expression, which may be nil. A field is no variable here.
func (p *pass) variablesIn(e ast.Expr) (names []*ast.Ident) {
	for name := range source.Nodes[*ast.Ident](p.Package, e) {
		if variable, ok := p.TypesInfo.Uses[name].(*types.Var); ok && !variable.IsField() {
			names = append(names, name)
		}
	}
	return names
}
