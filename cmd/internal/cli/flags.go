package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// UsageError is a wrong command line.
type UsageError struct{ err error }

func (e *UsageError) Error() string { return e.err.Error() }

func (e *UsageError) Unwrap() error { return e.err }

// ExitStatus returns 2.
func (e *UsageError) ExitStatus() int { return 2 }

// NewFlags returns the flags of a command, which is given with its program, as in "sheaf gc" or "sheaf get KEY". About describes the command in one
// or more sentences.
func NewFlags(command, about string) *flag.FlagSet {
	f := flag.NewFlagSet(command, flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.Usage = func() {
		fmt.Fprintf(f.Output(), "usage: %s [flags]\n\n%s\n\n", command, about)
		f.VisitAll(func(each *flag.Flag) { writeFlag(f.Output(), each) })
	}
	return f
}

func writeFlag(w io.Writer, f *flag.Flag) {
	value, about := flag.UnquoteUsage(f)
	if f.DefValue != "" && f.DefValue != "0" && f.DefValue != "false" {
		about += " (default " + quotedIfWords(f.DefValue) + ")"
	}
	fmt.Fprintf(w, "  --%s\n        %s\n", strings.TrimSpace(f.Name+" "+value), about)
}

// quotedIfWords quotes a value of several words, which would otherwise read as part of the help.
func quotedIfWords(value string) string {
	if strings.Contains(value, " ") {
		return strconv.Quote(value)
	}
	return value
}

// Parse reads the flags of a command line, and as many operands as it is given places for. These may stand among the flags. If the user asks
// for help, Parse prints it and returns [flag.ErrHelp].
func Parse(f *flag.FlagSet, args []string, help io.Writer, operands ...*string) error {
	err := parseDecimal(f, args)
	for ; err == nil && f.NArg() > 0 && len(operands) > 0; operands = operands[1:] {
		*operands[0] = f.Arg(0)
		err = parseDecimal(f, f.Args()[1:])
	}
	if err == nil && len(operands) > 0 {
		err = fmt.Errorf("an argument is missing: want %s", f.Name())
	}
	return conclude(f, err, help)
}

// ParseAll is [Parse] for a command with any number of operands.
func ParseAll(f *flag.FlagSet, args []string, help io.Writer) (operands []string, _ error) {
	err := parseDecimal(f, args)
	for err == nil && f.NArg() > 0 {
		operands = append(operands, f.Arg(0))
		err = parseDecimal(f, f.Args()[1:])
	}
	return operands, conclude(f, err, help)
}

// conclude returns all that is wrong with a command line, given the error of reading it.
func conclude(f *flag.FlagSet, err error, help io.Writer) error {
	switch {
	case errors.Is(err, flag.ErrHelp):
		f.SetOutput(help)
		f.Usage()
		return err
	case err == nil && f.NArg() > 0:
		err = fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	f.Visit(func(each *flag.Flag) {
		if each.Value.String() == "" { // such as --state=$VARIABLE with another name than was meant
			err = errors.Join(err, fmt.Errorf("--%s is empty", each.Name))
		}
	})
	return WrongFlags(f, err)
}

// parseDecimal parses flags, and reads 010 as ten. Package flag reads it as octal, but the names of records and backups have such zeros.
func parseDecimal(f *flag.FlagSet, args []string) error {
	restore := map[*flag.Flag]flag.Value{} // the help derives a flag's type from its value
	f.VisitAll(func(each *flag.Flag) {
		if getter, is := each.Value.(flag.Getter); is {
			switch getter.Get().(type) {
			case int, int64, uint, uint64:
				restore[each], each.Value = getter, decimal{getter}
			}
		}
	})
	err := f.Parse(args)
	for each, value := range restore {
		each.Value = value
	}
	return err
}

// decimal is a whole number without leading zeros.
type decimal struct{ flag.Value }

func (d decimal) Set(text string) error {
	for len(text) > 1 && text[0] == '0' && '0' <= text[1] && text[1] <= '9' {
		text = text[1:]
	}
	return d.Value.Set(text)
}

// WrongFlags joins all errors of a command's flags into a UsageError; nil if there are none.
func WrongFlags(f *flag.FlagSet, errs ...error) error {
	err := errors.Join(errs...)
	if err == nil {
		return nil
	}
	command := strings.TrimRight(f.Name(), " [].ABCDEFGHIJKLMNOPQRSTUVWXYZ")
	return &UsageError{fmt.Errorf("%w\nsee %s -h", err, command)}
}

// Given reports whether the command line has a flag.
func Given(f *flag.FlagSet, name string) (found bool) {
	f.Visit(func(each *flag.Flag) { found = found || each.Name == name })
	return found
}
