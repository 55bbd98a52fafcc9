package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
)

// campaign runs the schedules that the options ask for, and reports on them.
type campaign struct {
	options
	run func(context.Context, schedule) outcome

	mu       sync.Mutex // guards the fields below
	out      io.Writer
	passed   int
	failed   int // in the same way in each run
	differed int
}

// runAll runs the schedules of some tests, one at a time on each processor.
func (c *campaign) runAll(ctx context.Context, tests []string) error {
	// Start the workers, and hand them the schedules.
	queue := make(chan schedule)
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for s := range queue {
				c.try(ctx, s)
			}
		})
	}
	for s := range c.schedules(tests) {
		if ctx.Err() != nil {
			break
		}
		queue <- s
	}
	close(queue)
	workers.Wait()

	// Sum up.
	summary := fmt.Sprintf("schedules: %d passed, %d failed", c.passed, c.failed)
	if c.runs > 1 {
		summary += fmt.Sprintf(", %d did not repeat in %d runs", c.differed, c.runs)
	}
	if c.failed+c.differed > 0 {
		return errors.New(summary)
	}
	fmt.Fprintln(c.out, summary)
	return context.Cause(ctx)
}

// try runs a schedule as often as the options say, unless two runs differ.
func (c *campaign) try(ctx context.Context, s schedule) {
	first := c.run(ctx, s)
	differs := ""
	for n := uint64(1); n < c.runs && differs == ""; n++ {
		differs = difference(first, c.run(ctx, s))
	}
	if ctx.Err() == nil { // an interrupted run shows nothing
		c.report(s, first, differs)
	}
}

// report counts a schedule, and prints what is of note.
func (c *campaign) report(s schedule, first outcome, differs string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.verbose || first.err != nil {
		fmt.Fprint(c.out, first.output)
	}
	switch {
	case differs != "":
		c.differed++
		fmt.Fprintf(c.out, "%v: does not repeat: %s\n", s, differs)
		fmt.Fprintf(c.out, "compare again: %s\n", c.command(s, c.runs))
	case first.err != nil:
		c.failed++
		fmt.Fprintf(c.out, "%v: failed in %d of %[2]d runs: %v\n", s, c.runs, first.err)
		fmt.Fprintf(c.out, "repeat: %s\n", c.command(s, 1))
	default:
		c.passed++
	}
}
