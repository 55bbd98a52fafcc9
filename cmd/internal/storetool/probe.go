package storetool

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/cmd/internal/probe"
)

const aboutProbe = `Tests whether a bucket or a directory can hold a store, and measures how quick it is.
It checks conditional creates under a race, reads and listings after a write, deletes, large objects,
locks, versioning and lifecycle rules. It then times each kind of request, and the replies of a small app.
If the file of --config sets state.backup, it checks that location too, and warns of any fault there.
It works below a new prefix sheaf-probe-ID, which it removes, so a program may run there meanwhile.
It makes up to 1,000 writes and 5,000 reads, and uploads about 25 MiB. A directory must exist.
The exit code is 1 if a check fails. A pass is evidence, and no proof: a rare fault may not show.`

func probePlace(args []string, s cli.Streams) error {
	c := newCommand("probe", aboutProbe, s)
	return c.run(args, func(ctx context.Context) error {
		doing := func(what string) { c.meter.Show(what, 0, 0) }
		r, err := probe.Run(ctx, c.state, doing)
		if r == nil {
			return err
		}
		if !cli.Given(c.FlagSet, "state") {
			r.Findings = append(r.Findings, probe.OfBackup(ctx, c.state, doing)...)
		}
		return errors.Join(report(c, r, probeText(r)), r.Err(), err)
	})
}

func probeText(r *probe.Report) string {
	var text strings.Builder
	verdict := "fit for a store"
	for _, f := range r.Findings {
		line := fmt.Sprintf("%-9s  %s", f.Outcome, f.Check)
		if f.Detail != "" {
			line += ": " + cli.Lines(f.Detail) // it may quote the server
		}
		fmt.Fprintln(&text, line)
		if f.Outcome == probe.Warning {
			verdict = "fit for a store, but see the warnings"
		}
	}
	if !r.Fit {
		return text.String() + "\nverdict: not fit for a store"
	}

	fmt.Fprintf(&text, "\n%-9s %10s %11s\n", "", "median ms", "slowest ms")
	for _, l := range r.Latencies {
		fmt.Fprintf(&text, "%-9s %10.2f %11.2f\n", l.Request, l.Median, l.Slowest)
		if l.Request == probe.Reply {
			verdict += fmt.Sprintf("; a single caller can expect a reply after %.1f ms", l.Median)
		}
	}
	return text.String() + "\nverdict: " + verdict
}
