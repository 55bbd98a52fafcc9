package checks

import "github.com/sheaf-go/sheaf/internal/vet/source"

// checkRepeat finds a call of entity.Repeat whose error nobody reads. Unlike its neighbours Send and SendAfter it has
// one, and a mistyped schedule then never runs.
func checkRepeat(p *pass, f *source.Function) {
	for call := range p.Calls(f.Body, "entity.Repeat") {
		if p.IsDiscarded(call) {
			p.report(call, "if this schedule is wrong, it never runs and nothing says so; return the error of Repeat")
		}
	}
}
