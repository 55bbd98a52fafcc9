// Package probe tests whether a bucket or a folder can hold a store, and measures it. It works below a
// prefix of its own, so a program may run on that place meanwhile.
//
//	scratch.go   the prefix, and its removal
//	checks.go    the promises of a store, by the checks of package conformance; locks and versioning
//	timing.go    the latencies of requests, and of the replies of a small app
//	backup.go    the same checks on the location of a continuous backup
package probe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// Outcome is that of a check.
type Outcome string

// The outcomes.
const (
	Passed    Outcome = "ok"
	Warning   Outcome = "warning" // a store works there, but costs more or needs care
	Failed    Outcome = "failed"
	Unchecked Outcome = "unchecked"
)

// Finding is the result of a check.
type Finding struct {
	Check   string  `json:"check"`
	Outcome Outcome `json:"outcome"`
	Detail  string  `json:"detail,omitempty"`
}

// Report is the result of a probe.
type Report struct {
	Scratch   string    `json:"scratch"` // the folder or prefix below the place that was used
	Findings  []Finding `json:"checks"`
	Latencies []Latency `json:"latencies,omitempty"` // none after a check has failed
	Fit       bool      `json:"fit"`                 // no check has failed
}

// Err returns nil if the place is fit, and otherwise names the checks that have failed.
func (r *Report) Err() error {
	var failed []string
	for _, f := range r.Findings {
		if f.Outcome == Failed {
			failed = append(failed, f.Check)
		}
	}
	if failed == nil {
		return nil
	}
	return fmt.Errorf("do not keep a store there; these checks have failed: %s", strings.Join(failed, ", "))
}

// Run probes the place of a config, and tells what it is doing. An error says that there is no verdict,
// or that the probe could not remove all it has written.
func Run(ctx context.Context, place backend.Config, doing func(what string)) (*Report, error) {
	return runIn(ctx, place, true, doing)
}

// runIn is [Run], which leaves out the latencies unless it measures.
func runIn(ctx context.Context, place backend.Config, measures bool, doing func(what string)) (*Report, error) {
	s, err := openScratch(ctx, place)
	if err != nil {
		return nil, err
	}
	r := &Report{Scratch: s.name}
	err = s.examine(ctx, r, doing)
	if err == nil && r.Fit && measures {
		doing("measure")
		r.Latencies, err = s.measure(ctx)
	}
	doing("clean up")
	errRemove := s.remove(ctx)
	if err != nil {
		return nil, errors.Join(err, errRemove)
	}
	return r, errRemove
}

func (s *scratch) examine(ctx context.Context, r *Report, doing func(what string)) error {
	// Without access, each request of each check would fail, perhaps after a minute of retries.
	doing("write an object")
	if err := s.objects("access").Put(ctx, "first", nil); err != nil {
		return fmt.Errorf("write an object: %w", err)
	}
	for _, t := range topics() {
		doing(string(t.name))
		r.Findings = append(r.Findings, s.checkTopic(ctx, t))
	}
	r.Findings = append(r.Findings, s.checkLocks(ctx), s.checkVersioning())
	if harm := layout.HarmOfRules(s.store.Objects()); harm != nil {
		r.Findings = append(r.Findings, Finding{"lifecycle rules", Warning, harm.Error()})
	}
	if ctx.Err() != nil {
		return context.Cause(ctx) // the findings may show only that
	}

	r.Fit = !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Outcome == Failed })
	return nil
}
