package storetool

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

// parse reads the flags of a command, and returns the config of the state that they name. A check returns the errors of the
// command's own flags.
func parse(f *flag.FlagSet, args []string, s cli.Streams, checks ...func() error) (backend.Config, error) {
	var where cli.Place
	where.Register(f)
	if err := cli.Parse(f, args, s.Out); err != nil {
		return backend.Config{}, err
	}
	errs := []error{where.Required()}
	for _, check := range checks {
		errs = append(errs, check())
	}
	if err := cli.WrongFlags(f, errs...); err != nil {
		return backend.Config{}, err
	}
	return where.Backend()
}

// warnOfLostEnd says so if a command shows an older record than the newest that the store had.
func warnOfLostEnd(ctx context.Context, state *cli.State, s cli.Streams) {
	if lost, is := errors.AsType[*backend.LostEndError](state.Ledger.CheckEnd(ctx, state.Newest)); is {
		fmt.Fprintln(s.Notes, "warning:", lost)
	}
}
