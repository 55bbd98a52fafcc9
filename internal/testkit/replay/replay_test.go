package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
)

// These tests build no bed, and do not read the installed Go: .ci/long replay does.

// report runs a command line with a stand-in for the bed, and returns all that it says.
func report(t *testing.T, run func(schedule) outcome, args ...string) (text string, passed bool) {
	t.Helper()
	o, err := parseOptions(args, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	c := &campaign{options: o, out: &out}
	c.run = func(_ context.Context, s schedule) outcome { return run(s) }
	err = c.runAll(t.Context(), []string{"TestBed"})
	if err != nil {
		out.WriteString(err.Error())
	}
	return out.String(), err == nil
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func TestFailedSchedulePrintsTheCommandThatRepeatsIt(t *testing.T) {
	run := func(s schedule) outcome {
		if s.seed == 8 && s.order == 3 {
			return outcome{output: "the trace\n", err: errors.New("exit status 1")}
		}
		return outcome{}
	}
	text, passed := report(t, run, "-from=7", "-seeds=2", "-orders=4", "-runs=10",
		"-overlay=mutant.json", "--", "-bed.with", "several keys")
	if passed {
		t.Error("the campaign has passed")
	}
	wantAll(t, text, "the trace\n", "failed in 10 of 10 runs", "7 passed, 1 failed",
		"repeat: go run ./internal/testkit/replay -test TestBed -from 8 -order 3"+
			" -overlay mutant.json -- -bed.with 'several keys'\n")
}

func TestRunsMustAgreeInAllButAccidents(t *testing.T) {
	first := outcome{output: "a 0xc01\nPASS (0.10s)\n"}
	for name, c := range map[string]struct {
		second outcome
		agrees bool
	}{
		"accidents": {outcome{output: "a 0x7f02\nPASS (12.34s)\n"}, true},
		"a line":    {outcome{output: "b 0xc01\nPASS (0.10s)\n"}, false},
		"shorter":   {outcome{output: "a 0xc01"}, false},
		"longer":    {outcome{output: first.output + "\nmore"}, false},
		"the end":   {outcome{output: first.output, err: errors.New("killed")}, false},
	} {
		next := first
		run := func(schedule) outcome {
			now := next
			next = c.second
			return now
		}
		text, passed := report(t, run, "-runs=2")
		if passed != c.agrees || strings.Contains(text, "does not repeat") == c.agrees {
			t.Errorf("%s: passed is %v, with:\n%s", name, passed, text)
		}
	}
}

func TestCommandLineThatWouldMisleadIsRefused(t *testing.T) {
	for _, line := range []string{"-from 0", "-seeds 0", "-runs 0", "Together", "-- -bed.seed=3"} {
		_, err := parseOptions(strings.Fields(line), io.Discard)
		if err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}
