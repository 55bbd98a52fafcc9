package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"iter"
	"strings"
	"unicode"
)

// options are what the command line says.
type options struct {
	test          string
	from, seeds   uint64
	order, orders uint64
	runs          uint64
	overlay       string
	verbose       bool
	bedFlags      []string
}

// parseOptions reads a command line. It writes the help, if that is due, to a writer.
func parseOptions(args []string, help io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("replay", flag.ContinueOnError)
	flags.SetOutput(help)
	flags.StringVar(&o.test, "test", "^Test", "run the tests of the bed that match this `regexp`")
	flags.Uint64Var(&o.from, "from", 1, "first seed")
	flags.Uint64Var(&o.seeds, "seeds", 1, "number of seeds")
	flags.Uint64Var(&o.order, "order", 1, "first order of goroutines")
	flags.Uint64Var(&o.orders, "orders", 1, "number of orders of goroutines for each seed")
	flags.Uint64Var(&o.runs, "runs", 1, "run each schedule so often, and fail if two runs differ")
	flags.StringVar(&o.overlay, "overlay", "", "build with this `file` too, as go build -overlay does")
	flags.BoolVar(&o.verbose, "v", false, "print the traces of schedules that pass too")
	err := flags.Parse(args)
	if err != nil {
		return o, err
	}
	o.bedFlags = flags.Args()
	return o, o.check()
}

// check finds what would run nothing, or something else than was meant.
func (o options) check() error {
	var problems []error
	if min(o.from, o.seeds, o.order, o.orders, o.runs) == 0 {
		problems = append(problems,
			errors.New("-from, -seeds, -order, -orders and -runs must be at least 1"))
	}
	if len(o.bedFlags) > 0 && !strings.HasPrefix(o.bedFlags[0], "-") {
		problems = append(problems, fmt.Errorf("%q is not a flag", o.bedFlags[0]))
	}
	for _, arg := range o.bedFlags {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if name == "bed.seed" || name == "bed.seeds" || name == "bed.from" {
			problems = append(problems, fmt.Errorf("-%s: choose seeds with -from and -seeds", name))
		}
	}
	return errors.Join(problems...)
}

// schedules returns each order of each seed of some tests.
func (o options) schedules(tests []string) iter.Seq[schedule] {
	return func(yield func(schedule) bool) {
		for _, test := range tests {
			for i := range o.seeds * o.orders {
				seed, order := o.from+i/o.orders, o.order+i%o.orders
				if !yield(schedule{test: test, seed: seed, order: order, bedFlags: o.bedFlags}) {
					return
				}
			}
		}
	}
}

// command returns the command line that runs only one schedule, a number of times.
func (o options) command(s schedule, runs uint64) string {
	words := []string{"go run ./internal/testkit/replay -test", s.test, "-from", fmt.Sprint(s.seed)}
	if s.order != 1 {
		words = append(words, "-order", fmt.Sprint(s.order))
	}
	if runs != 1 {
		words = append(words, "-runs", fmt.Sprint(runs))
	}
	if o.overlay != "" {
		words = append(words, "-overlay", quote(o.overlay))
	}
	if len(s.bedFlags) > 0 {
		words = append(words, "--")
	}
	for _, arg := range s.bedFlags {
		words = append(words, quote(arg))
	}
	return strings.Join(words, " ")
}

// quote makes one word for a shell of an argument.
func quote(arg string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.,=/", r)
	}
	if arg != "" && !strings.ContainsFunc(arg, special) {
		return arg
	}
	return "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
}
