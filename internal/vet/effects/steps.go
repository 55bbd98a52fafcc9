package effects

import (
	"go/ast"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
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

// Acts reports whether a call starts a step that has an effect, itself or in a helper.
//
// A request to an entity has one if its method changes something. What a service does is not in the
// program, so a call is judged by signs that a read does not have: its request has a CallID, its
// function uses the id, or its result is not used.
func (t *Table) Acts(call *ast.CallExpr) bool {
	payload := t.Payload(call)
	switch t.Name(call) {
	case "entity.AskStep":
		receiver := t.Of(source.Method(payload, "Answer"))
		return receiver.Changes || receiver.Acts
	case "entity.TellStep":
		receiver := t.Of(source.Method(payload, "Apply"))
		return receiver.Changes || receiver.Acts
	case "entity.CallStep":
		isKeyed := t.listing.Has(parts.Keyed, source.TypeName(payload))
		return isKeyed || source.Method(payload, "CallID") != nil || t.IsDiscarded(call)
	}
	return t.ofCallee(call).Acts
}

// Stays names the command or the request of a step that has an effect, and that Sheaf would not take
// back. It returns "" for any other call, and for a compensation, which is meant to stay.
func (t *Table) Stays(call *ast.CallExpr) string {
	name := t.ofCallee(call).Stays
	if t.IsStep(call) && t.Acts(call) {
		name = source.Short(t.Payload(call))
	}
	if name == "" || t.IsInUndo(call) || t.IsInCompensate(call) || t.hasUndo(call) {
		return ""
	}
	return name
}

// hasUndo reports whether a step gets an Undo, or may get one. Undo(nil) counts too: with that, the
// program says that the step only reads.
func (t *Table) hasUndo(step *ast.CallExpr) bool {
	f := t.Outermost(step)
	if f == nil {
		return false
	}
	// A step that is stored in a list or passed on cannot be followed, so any loose Undo may be its own.
	isHandedOn := !t.Is(t.ChainEnd(step), "entity.Step.Wait")
	return t.HasCall(f.Body, func(call *ast.CallExpr) bool {
		if t.Is(call, "entity.Step.Undo") && t.StartOf(call) == step {
			return true
		}
		return isHandedOn && (t.isLooseUndo(call) || t.ofCallee(call).AddsUndo)
	})
}

// isLooseUndo reports whether a call is an Undo whose step is not known.
func (t *Table) isLooseUndo(call *ast.CallExpr) bool {
	return t.Is(call, "entity.Step.Undo") && t.StartOf(call) == nil
}

// IsInUndo reports whether a node stands in a function that is passed to Step.Undo.
func (t *Table) IsInUndo(n ast.Node) bool { return t.isIn(n, t.undoings) }

// IsInCompensate reports whether a node stands in a function that is passed to Turn.Compensate.
func (t *Table) IsInCompensate(n ast.Node) bool { return t.isIn(n, t.marked) }

func (t *Table) isIn(n ast.Node, functions map[*source.Function]bool) bool {
	for f := t.Owner(n); f != nil; f = t.Owner(f.Node) {
		if functions[f] {
			return true
		}
	}
	return false
}
