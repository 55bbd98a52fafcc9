package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const failingFiles = correctedFile + " or " + brokenFile

// verdict compares results with the lists of the tests that must fail.
type verdict struct {
	passed, failed, skipped int // tests, without their subtests

	faults []error
	output []byte // of the tests that are at fault
}

// judge returns the verdict on a package, in which exactly some tests must fail. Whole says
// that no pattern has chosen among its tests.
func judge(subject string, got results, failing []string, whole bool) (v verdict) {
	fault := func(test, text string) {
		v.faults = append(v.faults, fmt.Errorf("%s: %s", strings.TrimSpace(subject+" "+test), text))
		v.output = append(v.output, got.output[test]...)
	}
	if got.unbuilt {
		fault("", "does not compile")
		return v
	}

	for _, test := range slices.Sorted(maps.Keys(got.outcome)) {
		if test == "" {
			continue
		}
		outcome, listed := got.outcome[test], slices.Contains(failing, test)
		v.count(test, outcome)
		switch {
		case outcome == "run":
			v.output = append(v.output, got.output[test]...) // it may have the panic
		case outcome == "fail" && !listed && !got.hasFailedSubtest(test):
			fault(test, "no longer passes")
		case outcome == "pass" && listed:
			fault(test, "passes, but is in "+failingFiles)
		}
	}
	for _, test := range failing {
		if outcome := got.outcome[test]; outcome == "skip" || outcome == "" && whole {
			fault(test, "has not run, but is in "+failingFiles)
		}
	}

	switch {
	case !got.finished:
		fault("", "has ended before all its tests had run")
	case got.outcome[""] != "pass" && v.failed == 0:
		fault("", "fails outside its tests")
	case whole && v.passed+v.failed == 0:
		fault("", errNothingRun.Error())
	}
	return v
}

var errNothingRun = errors.New("no test has run")

func (v *verdict) count(test, outcome string) {
	switch {
	case strings.Contains(test, "/"):
	case outcome == "pass":
		v.passed++
	case outcome == "fail":
		v.failed++
	case outcome == "skip":
		v.skipped++
	}
}

func (v *verdict) add(other verdict) {
	v.passed += other.passed
	v.failed += other.failed
	v.skipped += other.skipped
	v.faults = append(v.faults, other.faults...)
}

// err returns why the check fails; nil if it passes.
func (v verdict) err() error {
	if len(v.faults) == 0 && v.passed+v.failed == 0 {
		return errNothingRun
	}
	return errors.Join(v.faults...)
}

func (v verdict) String() string {
	return fmt.Sprintf("%d passed, %d failed, %d skipped; %d unexpected", v.passed, v.failed, v.skipped, len(v.faults))
}
