package checks

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/cfg"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// success follows a function from a step on, under the assumption that the step has succeeded. So it
// leaves out the branches that handle the step's own error.
type success struct {
	*pass
	f    *source.Function
	step *ast.CallExpr
	// trustsReply also assumes that a reply of type bool is true, and that no verdict says that nothing was done.
	trustsReply bool
	// failsLate says that the step is a helper that can return an error although its effect stands.
	failsLate bool

	seen          map[visit]bool
	refusals      []*ast.ReturnStmt // the returns of other errors that can follow
	continuations []*ast.ReturnStmt // those that name a next part
	waitsAgain    bool              // it can wait for another step, or for this one in a later round
}

// visit is a block of the control flow, as the walk reaches it.
type visit struct {
	block *cfg.Block
	// isLater says that the step was started again, so that its error is that of a later round.
	isLater bool
}

// afterSuccess follows a step whose error is nil.
func (p *pass) afterSuccess(f *source.Function, step *ast.CallExpr) *success {
	s := &success{pass: p, f: f, step: step}
	s.start()
	return s
}

// afterEffect follows a step that has had its effect.
func (p *pass) afterEffect(f *source.Function, step *ast.CallExpr, failsLate bool) *success {
	s := &success{pass: p, f: f, step: step, trustsReply: true, failsLate: failsLate}
	s.start()
	return s
}

func (s *success) start() {
	block, index := s.f.Locate(s.step)
	if block == nil {
		return
	}
	s.seen = map[visit]bool{}
	at := visit{block: block}
	s.noteWaits(block.Nodes[index], at)
	if ret, ok := block.Nodes[index].(*ast.ReturnStmt); ok && s.failsLate {
		s.noteReturn(ret, at) // as in "return helper(t)"
	}
	s.walk(at, index+1)
}

// walk goes through a block from one of its statements on, and then through the blocks after it.
func (s *success) walk(at visit, from int) {
	for _, n := range at.block.Nodes[from:] {
		if source.Within(s.step, n) {
			at.isLater = true
		}
		s.noteWaits(n, at)
		if ret, ok := n.(*ast.ReturnStmt); ok {
			s.noteReturn(ret, at)
		}
	}
	for _, block := range s.withoutDeclined(at) {
		next := visit{block, at.isLater}
		if !s.seen[next] {
			s.seen[next] = true
			s.walk(next, 0)
		}
	}
}

func (s *success) noteWaits(n ast.Node, at visit) {
	for call := range s.Calls(n) {
		isOwn := !at.isLater && s.isFromStep(call, s.step)
		if s.effects.Waits(call) && !isOwn && !s.effects.IsInUndo(call) {
			s.waitsAgain = true
		}
	}
}

func (s *success) noteReturn(ret *ast.ReturnStmt, at visit) {
	err := s.ErrorOf(ret, s.f)
	if err != nil && (at.isLater || !s.isRuledOut(err) && !s.judgesReply(err)) {
		s.refusals = append(s.refusals, ret)
	}
	if count := len(ret.Results); count > 0 && s.IsContinue(s.Origin(ret.Results[count-1])) {
		s.continuations = append(s.continuations, ret)
	}
}

// isRuledOut reports whether an error is nil, since the step has succeeded.
func (s *success) isRuledOut(err ast.Expr) bool { return !s.failsLate && s.isOwnError(err, s.step) }

// conditionOf returns the condition with which a block with two successors ends, or nil.
func conditionOf(block *cfg.Block) ast.Expr {
	if len(block.Nodes) == 0 {
		return nil
	}
	condition, _ := block.Nodes[len(block.Nodes)-1].(ast.Expr)
	return condition
}

// successors returns the blocks that can follow.
func (s *success) successors(at visit) []*cfg.Block {
	next := at.block.Succs
	if at.isLater || len(next) != 2 {
		return next
	}
	switch value, isKnown := s.evaluate(conditionOf(at.block)); {
	case !isKnown:
		return next
	case value:
		return next[:1]
	}
	return next[1:]
}

// evaluate returns the value of a condition, as far as that follows from the success.
func (s *success) evaluate(condition ast.Expr) (value, isKnown bool) {
	switch e := ast.Unparen(condition).(type) {
	case *ast.Ident:
		isBool := types.Identical(s.TypesInfo.TypeOf(e), types.Typ[types.Bool])
		return true, s.trustsReply && isBool && s.isFromStep(e, s.step)
	case *ast.UnaryExpr:
		value, isKnown = s.evaluate(e.X)
		return !value, isKnown && e.Op == token.NOT
	case *ast.CallExpr:
		return false, s.Is(e, "errors.Is", "errors.As") && s.isRuledOut(e.Args[0])
	case *ast.BinaryExpr:
		return s.evaluateBinary(e)
	}
	return false, false
}

func (s *success) evaluateBinary(e *ast.BinaryExpr) (value, isKnown bool) {
	switch e.Op {
	case token.EQL, token.NEQ:
		isOwn := source.IsError(s.TypesInfo.TypeOf(e.X)) && s.isRuledOut(e.X)
		isEqual := s.IsNil(e.Y) // the error is nil, and so equals no other
		return isEqual == (e.Op == token.EQL), isOwn
	case token.LAND, token.LOR:
		left, knowsLeft := s.evaluate(e.X)
		right, knowsRight := s.evaluate(e.Y)
		decisive := e.Op == token.LOR // one side with this value settles the whole
		if knowsLeft && left == decisive || knowsRight && right == decisive {
			return decisive, true
		}
		return !decisive, knowsLeft && knowsRight
	}
	return false, false
}

// isFromStep reports whether an expression is the reply or the error of a step, or wraps that error.
func (p *pass) isFromStep(e ast.Expr, step *ast.CallExpr) bool {
	call := p.Origin(e)
	switch {
	case call == nil:
		return false
	case p.StartOf(call) == step || source.Within(step, call):
		return true
	case p.Is(call, "entity.First"):
		return p.isRival(step, call)
	}
	// It is a wrapper such as fmt.Errorf, or a helper that waits for the step that it gets.
	return slices.ContainsFunc(call.Args, func(arg ast.Expr) bool {
		t := p.TypesInfo.TypeOf(arg)
		return (source.IsError(t) || source.TypeName(t) == "entity.Step") && p.isFromStep(arg, step)
	})
}

// isOwnError reports whether an error is nil if a step succeeds. One that joins the step's error with that of
// another call is not.
func (p *pass) isOwnError(err ast.Expr, step *ast.CallExpr) bool {
	if !p.isFromStep(err, step) {
		return false
	}
	call := p.Origin(err)
	if p.StartOf(call) == step || source.Within(step, call) {
		return true
	}
	return !slices.ContainsFunc(call.Args, func(arg ast.Expr) bool {
		return source.IsError(p.TypesInfo.TypeOf(arg)) && p.Origin(arg) != nil && !p.isOwnError(arg, step)
	})
}

// isRival reports whether a step is passed to a call of First: directly, in a variable or in a list.
func (p *pass) isRival(step, first *ast.CallExpr) bool {
	for _, arg := range first.Args {
		if source.Within(step, arg) {
			return true
		}
		for _, a := range p.Assignments(p.Object(arg)) {
			if source.Within(step, a.Value) {
				return true
			}
		}
	}
	return false
}
