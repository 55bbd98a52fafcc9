package checks

// checkContext finds the function of a call that ignores its context, and waits for a network without
// any limit. No time-out or abort ends it, and the call gets no other attempt while it hangs.
func checkContext(p *pass) {
	for _, f := range p.callFunctions() {
		if p.Uses(f.Body, f.Signature.Params().At(0)) {
			continue
		}
		for call := range p.Calls(f.Body) {
			if p.effects.BlocksWithoutLimit(call) {
				p.report(call, "%s ignores the call's context, so if it hangs, the call is never retried; "+
					"use the form with a context, such as http.NewRequestWithContext or ExecContext", p.Name(call))
			}
		}
	}
}
