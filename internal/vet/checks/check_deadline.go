package checks

import (
	"go/ast"

	"golang.org/x/tools/go/analysis"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkDeadline finds a wait that is meant to end at a date, and does not. The limit of Until counts
// from the first wait, so the time that is left until a date misses each move of that date.
//
// The fix turns Until into UntilDate.
func checkDeadline(p *pass, f *source.Function) {
	if !p.HasCall(f.Body, p.IsUntil) {
		return
	}
	clock := p.effects.Follow(f, p.namesOneOf("entity.Turn.Now", "time.Now", "time.Since", "time.Until"))
	wallClock := p.effects.Follow(f, p.namesOneOf("time.Now"))
	timeLeft := p.effects.Follow(f, func(call *ast.CallExpr) string {
		date := p.dateOf(call)
		// A date in the command cannot move, so the first limit is right.
		if receiver := f.Signature.Recv(); date == nil || f.Command() == nil || p.Root(date) == receiver {
			return ""
		}
		return "the time left"
	})

	for until := range p.Calls(f.Body, "entity.Turn.Until", "entity.Turn.UntilDate") {
		ready, end := source.Arg(until, 0), source.Arg(until, 1)
		hasDate := p.Is(until, "entity.Turn.UntilDate")
		switch {
		case !hasDate && timeLeft.Of(end).Why != "":
			p.reportWithFix(until, p.waitForDate(until), "the limit of Until counts from the first wait, "+
				"so it misses a date that moves; use t.UntilDate(ready, date)")
		case hasDate && wallClock.Of(end).Why != "":
			p.report(until, "a date from time.Now moves with each run, so the wait may never time out; use t.Now()")
		case clock.Of(ready).Why != "":
			p.report(until, "a wait does not watch the clock, so this condition may be seen a quarter of the wait late; "+
				"pass the date as the deadline, with t.UntilDate(ready, date)")
		}
	}
}

// namesOneOf returns a function that names the calls of some functions, and no others.
func (p *pass) namesOneOf(names ...string) func(*ast.CallExpr) string {
	return func(call *ast.CallExpr) string {
		if p.Is(call, names...) {
			return p.Name(call)
		}
		return ""
	}
}

// dateOf returns the date of date.Sub(now) or time.Until(date), and nil for another expression.
func (p *pass) dateOf(e ast.Expr) ast.Expr {
	call, _ := e.(*ast.CallExpr)
	switch {
	case p.Is(call, "time.Until"):
		return call.Args[0]
	case p.Is(call, "time.Time.Sub") && p.Is(p.Origin(call.Args[0]), "entity.Turn.Now", "time.Now"):
		return source.Receiver(call)
	}
	return nil
}

// waitForDate returns the edits that turn t.Until(ready, date.Sub(t.Now())) into
// t.UntilDate(ready, date). Any other form could leave a variable or an import unused.
func (p *pass) waitForDate(until *ast.CallExpr) []analysis.TextEdit {
	limit, _ := source.Arg(until, 1).(*ast.CallExpr)
	if !p.Is(limit, "time.Time.Sub") || !p.Is(limit.Args[0], "entity.Turn.Now") {
		return nil
	}
	subtraction := analysis.TextEdit{Pos: source.Receiver(limit).End(), End: limit.End()}
	return []analysis.TextEdit{insert(until.Fun.End(), "Date"), subtraction}
}
