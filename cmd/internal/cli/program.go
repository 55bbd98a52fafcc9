// Package cli has what the programs in cmd share: commands and their flags, the place of a store, and reading a store that
// another process may run meanwhile.
package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
)

// Program is a program with several commands.
type Program struct {
	Name     string
	About    string // first sentences of the usage
	Commands []Command
	Bare     func(s Streams) error // what the program does without a command; nil: that is a mistake
}

// Command is a command of a program.
type Command struct {
	Name  string
	Short string // description in one line of the usage
	Run   func(args []string, s Streams) error
}

// Streams are the outputs of a command: results go to Out, all other text to Notes.
type Streams struct{ Out, Notes io.Writer }

// Run runs a command line, prints its error and returns the exit code. An error can name its code with a method ExitStatus; the
// code of all others is 1.
func (p Program) Run(args []string, s Streams) int {
	err := p.dispatch(args, s)
	if err == nil {
		return 0
	}
	if _, unlinked := errors.AsType[*backend.DriverError](err); unlinked {
		err = fmt.Errorf("%w; this command does so if it is built with -tags cloud", err)
	}
	fmt.Fprintf(s.Notes, "%s: %s\n", p.Name, Lines(err.Error()))
	var coded interface {
		error
		ExitStatus() int // not ExitCode, which the error of a child process has
	}
	if errors.As(err, &coded) {
		return coded.ExitStatus()
	}
	return 1
}

func (p Program) dispatch(args []string, s Streams) error {
	if len(args) == 0 && p.Bare != nil {
		return p.Bare(s)
	}
	if len(args) == 0 {
		return &UsageError{fmt.Errorf("no command is given; see %s help", p.Name)}
	}
	name, rest := args[0], args[1:]
	if name == "help" && len(rest) == 1 {
		name, rest = rest[0], []string{"-h"}
	}
	if slices.Contains([]string{"help", "-h", "-help", "--help"}, name) {
		return p.writeUsage(s.Out)
	}
	for _, c := range p.Commands {
		if c.Name != name {
			continue
		}
		if err := c.Run(rest, s); !errors.Is(err, flag.ErrHelp) {
			return err
		}
		return nil
	}
	return &UsageError{fmt.Errorf("no command %q; see %s help", name, p.Name)}
}

func (p Program) writeUsage(w io.Writer) error {
	text := p.About + "\n\n"
	for _, c := range p.Commands {
		text += fmt.Sprintf("  %s %-13s %s\n", p.Name, c.Name, c.Short)
	}
	_, err := fmt.Fprintf(w, "%s\nFlags of a command: %s help COMMAND.\n", text, p.Name)
	return err
}
