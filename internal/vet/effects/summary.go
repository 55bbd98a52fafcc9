package effects

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// Summary says what a function does, with all that it calls directly.
type Summary struct {
	Blocks   string // a function with which it sleeps or reaches the outside
	Hangs    string // one with which it reaches the outside without any limit
	Varies   string // why its result differs between runs
	Stays    string // a request to an entity that has an effect, and the word Stays
	Wordless string // one that has an effect, and no word
	Acts     bool   // it starts a step with an effect, whatever its word
	Starts   bool   // it starts a step, or sleeps
	Waits    bool   // it waits for a step
	Changes  bool   // it changes a state, a row, a timer or anything else of a turn
	AddsWord bool   // it calls Undo or Stays on a step that it has got from elsewhere
	Refuses  bool   // it is the method of a command, and may return an error
	IsEmpty  bool   // it is a method Failed without a statement

	StayingCall string // a call to a service that has the word Stays
	Keeps       bool   // each error that it returns comes from entity.Keep
	Succeeds    bool   // it returns an error that can be nil

	Posts       bool    // it makes a POST of HTTP
	NamesKey    bool    // it has a text that speaks of idempotency
	Sorts       bool    // it sorts something
	HasMapOrder bool    // its result has the order of a map
	Writes      []Write // what it writes behind its receiver and its parameters
}

// AFact marks the type for package analysis.
func (*Summary) AFact() {}

// Table has the summaries of a package.
type Table struct {
	*source.Package
	summaries map[*source.Function]Summary
	undoings  map[*source.Function]bool // the arguments of Step.Undo
}

// Summarize reads the functions of a package, and exports their facts.
func Summarize(p *source.Package) *Table {
	t := &Table{Package: p, summaries: map[*source.Function]Summary{}}
	t.undoings = t.argumentsOf("entity.Step.Undo")

	// These come first, since AddsWord takes away from Stays and Wordless, and the loop below only adds.
	for _, f := range p.Functions {
		t.summaries[f] = Summary{
			AddsWord: p.HasCall(f.Body, t.isLooseWord),
			Refuses:  t.refuses(f),
			IsEmpty:  f.IsMethod("Failed") && len(f.Body.List) == 0,
		}
	}
	// Functions may call each other in a cycle. No field is ever cleared, so the loop ends.
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for _, f := range p.Functions {
			grown := t.grow(f)
			hasGrown = hasGrown || !reflect.DeepEqual(grown, t.summaries[f])
			t.summaries[f] = grown
		}
	}
	// This comes last, since Sorts takes away from HasMapOrder.
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for _, f := range p.Functions {
			if s := t.summaries[f]; !s.HasMapOrder && t.resultHasMapOrder(f) {
				s.HasMapOrder = true
				t.summaries[f] = s
				hasGrown = true
			}
		}
	}
	for _, f := range p.Functions {
		if summary := t.summaries[f]; f.Object != nil && !reflect.ValueOf(summary).IsZero() {
			p.ExportObjectFact(f.Object, &summary)
		}
	}
	return t
}

// argumentsOf returns the functions that the package passes to a method.
func (t *Table) argumentsOf(method string) map[*source.Function]bool {
	passed := map[*source.Function]bool{}
	for _, call := range t.AllCalls {
		if t.Is(call, method) {
			passed[t.FunctionOf(source.Arg(call, 0))] = true
		}
	}
	return passed
}

// grow returns the summary of a function, with what is known of its callees by now.
func (t *Table) grow(f *source.Function) Summary {
	s := t.summaries[f]
	for call := range t.Calls(f.Body) {
		// The function of an Undo runs after the method, and not where it is passed.
		if !t.runsWith(call, f) || t.Owner(call) != f && t.IsInUndo(call) {
			continue
		}
		s.Blocks = cmp.Or(s.Blocks, t.Blocks(call))
		s.Hangs = cmp.Or(s.Hangs, t.Hangs(call))
		s.Stays = cmp.Or(s.Stays, t.Stays(call))
		s.StayingCall = cmp.Or(s.StayingCall, t.StayingCall(call))
		s.Wordless = cmp.Or(s.Wordless, t.Wordless(call))
		s.Acts = s.Acts || t.Acts(call)
		s.Starts = s.Starts || t.Starts(call)
		s.Waits = s.Waits || t.Waits(call)
		s.Changes = s.Changes || t.mayChange(call, f)
		s.Posts = s.Posts || t.Posts(call)
		s.Sorts = s.Sorts || t.sorts(call)
	}
	s.Changes = s.Changes || len(t.Changes(f)) > 0
	s.Keeps, s.Succeeds = t.readReturns(f)
	s.NamesKey = s.NamesKey || t.NamesKey(f)
	s.Writes = t.growWrites(f, s.Writes)
	if s.Varies == "" {
		s.Varies = t.resultVaries(f)
	}
	return s
}

func (t *Table) refuses(f *source.Function) bool {
	if f.Command() == nil {
		return false
	}
	for ret := range source.Nodes[*ast.ReturnStmt](t.Package, f.Body) {
		if t.Owner(ret) != f {
			continue
		}
		if len(ret.Results) == 0 || !t.IsNil(ret.Results[len(ret.Results)-1]) {
			return true
		}
	}
	return false
}

// Of returns the summary of a function of any package. It is zero if nothing is known.
func (t *Table) Of(fn *types.Func) (s Summary) {
	if f := t.Declared(fn); f != nil {
		return t.summaries[f]
	}
	if fn != nil && fn.Pkg() != nil && fn.Pkg() != t.Pkg {
		t.ImportObjectFact(fn.Origin(), &s)
	}
	return s
}

// ofCallee returns the summary of what a call calls, which may be a literal in a variable.
func (t *Table) ofCallee(call *ast.CallExpr) Summary {
	if f := t.FunctionOf(call.Fun); f != nil {
		return t.summaries[f]
	}
	return t.Of(t.Callee(call))
}

// runsWith reports whether a node runs when a function does. A literal counts if it is called or
// passed on where it stands, but not if it is stored or returned.
func (t *Table) runsWith(n ast.Node, f *source.Function) bool {
	for owner := t.Owner(n); owner != f; owner = t.Owner(owner.Node) {
		if _, isInCall := t.Parent(owner.Node).(*ast.CallExpr); !isInCall {
			return false
		}
	}
	return true
}
