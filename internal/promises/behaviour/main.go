package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

// folder is the folder of this program, from the root of the module.
const folder = "internal/promises/behaviour"

// choice is the command line.
type choice struct {
	release  string   // empty for all
	packages []string // patterns; none for all
	tests    string   // pattern of go test; empty for all
	list     bool
}

func main() {
	var c choice
	flag.StringVar(&c.release, "release", "", "check only the release with this `name`")
	flag.StringVar(&c.tests, "run", "", "run only the tests that match this `pattern` of go test")
	flag.BoolVar(&c.list, "list", false, "print the arguments that choose each package, and run nothing")
	flag.Parse()
	c.packages = flag.Args()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := c.run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (c choice) run(ctx context.Context) error {
	suites, err := c.suites(ctx)
	if err != nil {
		return err
	}
	if c.list {
		for _, s := range suites {
			for _, pkg := range s.packages {
				fmt.Println("-release", s.name, pkg)
			}
		}
		return nil
	}

	var total verdict
	for _, s := range suites {
		if err := c.check(ctx, s, &total); err != nil {
			return fmt.Errorf("check %s: %w", s.name, err)
		}
	}
	fmt.Println("in all:", total)
	return total.err()
}

// suites returns the chosen releases, each with only its chosen packages.
func (c choice) suites(ctx context.Context) ([]*suite, error) {
	var chosen []*suite
	unmatched := slices.Clone(c.packages)
	for _, r := range releases() {
		if c.release != "" && c.release != r.name {
			continue
		}
		s, err := loadSuite(ctx, r)
		if err != nil {
			return nil, fmt.Errorf("load %s: %w", r.name, err)
		}
		if len(c.packages) > 0 {
			s.packages = matching(s.packages, c.packages...)
		}
		unmatched = slices.DeleteFunc(unmatched, func(p string) bool { return matching(s.packages, p) != nil })
		chosen = append(chosen, s)
	}
	switch {
	case len(chosen) == 0:
		return nil, fmt.Errorf("no release %q: -list prints those that are checked", c.release)
	case len(unmatched) > 0:
		return nil, fmt.Errorf("no package matches %q: -list prints those that are checked", unmatched)
	}
	return chosen, nil
}

// check runs the packages of a suite one at a time, since tests of real processes miss their time
// limits on a busy machine.
func (c choice) check(ctx context.Context, s *suite, total *verdict) (err error) {
	tree, err := os.MkdirTemp("", "behaviour")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tree)) }()
	if err := s.fillTree(ctx, tree); err != nil {
		return err
	}

	for _, pkg := range s.packages {
		if pkg == reliedPackage {
			err = c.checkRelied(ctx, s, total)
		} else {
			r := run{subject: s.name + " " + pkg, tree: tree, pkg: pkg}
			r.leftOut = s.leftOut.testsOf(pkg)
			r.failing = s.failing.testsOf(pkg)
			err = c.judgeRun(ctx, r, total)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// judgeRun prints the verdict on one run, and adds it to a total.
func (c choice) judgeRun(ctx context.Context, r run, total *verdict) error {
	began := time.Now()
	got, err := goTest(ctx, r, c.tests)
	if err != nil {
		return err
	}
	v := judge(r.subject, got, r.failing, c.tests == "")
	fmt.Printf("%s%s: %v, %.0f s\n", v.output, r.subject, v, time.Since(began).Seconds())
	total.add(v)
	return nil
}
