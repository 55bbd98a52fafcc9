package effects

import (
	"cmp"
	"go/ast"
	"go/types"
	"strings"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// Starts reports whether a call starts a step or a sleep, itself or in a helper.
func (t *Table) Starts(call *ast.CallExpr) bool {
	return t.IsStep(call) || t.Is(call, "entity.Turn.Sleep") || t.ofCallee(call).Starts
}

// Waits reports whether a call waits for a step or sleeps, itself or in a helper.
func (t *Table) Waits(call *ast.CallExpr) bool {
	return t.Is(call, "entity.Step.Wait", "entity.First", "entity.Turn.Sleep") || t.ofCallee(call).Waits
}

// Acts reports whether a call starts a step that has an effect, itself, in a helper or in a later part.
//
// A request to an entity has one if its method changes something. What a service does is not in the
// program, so a call has one unless it says Undo(nil).
func (t *Table) Acts(call *ast.CallExpr) bool {
	switch t.Name(call) {
	case "entity.AskStep", "entity.Continue":
		return t.writes(t.Payload(call), "Answer")
	case "entity.TellStep", "entity.ContinueApply":
		return t.writes(t.Payload(call), "Apply")
	case "entity.CallStep":
		word := t.Word(call)
		return !t.Is(word, "entity.Step.Undo") || !t.IsNil(source.Arg(word, 0))
	}
	return t.ofCallee(call).Acts
}

// writes reports whether a method of a command has an effect. Those of a saga have no summary.
func (t *Table) writes(command types.Type, method string) bool {
	receiver := t.Of(source.Method(command, method))
	return receiver.Changes || receiver.Acts || strings.HasPrefix(source.TypeName(command), "saga.")
}

// Word returns the last call of Undo or Stays on the step that a call returns, or nil.
func (t *Table) Word(step *ast.CallExpr) (word *ast.CallExpr) {
	f := t.Outermost(step)
	if f == nil {
		return nil
	}
	for call := range source.Nodes[*ast.CallExpr](t.Package, t.turnAround(step, f).Body) {
		if t.isWord(call) && t.StartOf(call) == step && (word == nil || call.End() > word.End()) {
			word = call
		}
	}
	return word
}

// turnAround returns the innermost function around a node that takes a turn, or else another.
func (t *Table) turnAround(n ast.Node, other *source.Function) *source.Function {
	for f := t.Owner(n); f != nil; f = t.Owner(f.Node) {
		if f.Turn != nil {
			return f
		}
	}
	return other
}

func (t *Table) isWord(call *ast.CallExpr) bool {
	return t.Is(call, "entity.Step.Undo", "entity.Step.Stays")
}

// write names the request to an entity that a call starts, if that has an effect and gets no word within the call.
func (t *Table) write(call *ast.CallExpr) string {
	if t.Is(call, "entity.AskStep", "entity.TellStep") && t.Acts(call) {
		return source.Short(t.Payload(call))
	}
	return t.ofCallee(call).Wordless
}

// Wordless names a request to an entity that a call starts, and that has an effect but neither Undo nor Stays. It
// returns "" for any other call, and for an undoing, which needs no word.
func (t *Table) Wordless(call *ast.CallExpr) string {
	name := t.write(call)
	if name == "" || t.IsInUndo(call) || t.Word(call) != nil || t.mayGetWord(call) {
		return ""
	}
	return name
}

// Stays names a request to an entity that a call starts, and that has an effect and the word Stays; or it returns "".
func (t *Table) Stays(call *ast.CallExpr) string {
	name, write := t.ofCallee(call).Stays, t.write(call)
	if name == "" && write == "" || t.IsInUndo(call) {
		return ""
	}
	switch word := t.Word(call); {
	case t.Is(word, "entity.Step.Undo") || t.mayGetWord(call):
		return ""
	case word != nil:
		return cmp.Or(write, name)
	}
	return name
}

// StayingCall names a call to a service that has the word Stays, and that a call starts, itself or in a helper; or it
// returns "".
func (t *Table) StayingCall(call *ast.CallExpr) string {
	inHelper, open := t.ofCallee(call).StayingCall, t.openCall(call)
	if inHelper == "" && open == "" || t.IsInUndo(call) {
		return ""
	}
	switch word := t.Word(call); {
	case t.Is(word, "entity.Step.Undo") || t.mayGetWord(call):
		return "" // a later Undo replaces a helper's Stays
	case word != nil:
		return cmp.Or(open, inHelper)
	}
	return inHelper
}

// openCall names the call to a service that a call returns without a word: by its request, or by the helper that has
// made it. It returns "" for any other call.
func (t *Table) openCall(call *ast.CallExpr) string {
	switch {
	case t.Is(call, "entity.CallStep"):
		return source.Short(t.Payload(call))
	case source.TypeName(t.TypesInfo.TypeOf(call)) == "entity.OpenCall":
		return types.ExprString(call.Fun)
	}
	return ""
}

// AnyStays is [Table.Stays] or [Table.StayingCall].
func (t *Table) AnyStays(call *ast.CallExpr) string {
	return cmp.Or(t.Stays(call), t.StayingCall(call))
}

// mayGetWord reports whether a step is stored in a list or passed on, beside a word whose step is not known.
func (t *Table) mayGetWord(step *ast.CallExpr) bool {
	f := t.Outermost(step)
	if f == nil || t.Is(t.ChainEnd(step), "entity.Step.Wait") {
		return false
	}
	return t.HasCall(t.turnAround(step, f).Body, func(call *ast.CallExpr) bool {
		return t.isLooseWord(call) || t.ofCallee(call).AddsWord
	})
}

// isLooseWord reports whether a call is a word whose step is not known.
func (t *Table) isLooseWord(call *ast.CallExpr) bool { return t.isWord(call) && t.StartOf(call) == nil }

// IsInUndo reports whether a node stands in a function that is passed to Step.Undo.
func (t *Table) IsInUndo(n ast.Node) bool {
	for f := t.Owner(n); f != nil; f = t.Owner(f.Node) {
		if t.undoings[f] {
			return true
		}
	}
	return false
}
