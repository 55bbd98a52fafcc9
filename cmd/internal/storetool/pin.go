package storetool

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/vnode"
)

func pin(args []string, s cli.Streams) error {
	f := cli.NewFlags("sheaf pin", "Keeps an epoch of a state under a name: sheaf export --epoch reads it, however many epochs follow.")
	name := f.String("name", "", "`name` of the pin")
	epoch := f.Uint64("epoch", 0, "a retained epoch `N`; default: the newest sealed one")
	config, err := parse(f, args, s, func() error { return pinName(*name) })
	if err != nil {
		return err
	}
	return amend(config, s.Notes, "pin", func(ctx context.Context, s *cli.State, n, newest *backend.Record) error {
		pinned, err := recordOf(ctx, s.Ledger, newest, vnode.Epoch(*epoch))
		if err != nil {
			return err
		}
		return backend.WithPin(n, *name, pinned)
	}, func(rec *backend.Record) error {
		for _, p := range rec.Pins {
			if p.Name == *name {
				_, err := fmt.Fprintf(s.Out, "pinned epoch %d as %s\n", p.Epoch, p.Name)
				return err
			}
		}
		return nil
	})
}

func unpin(args []string, s cli.Streams) error {
	f := cli.NewFlags("sheaf unpin", "Drops a pin of a state. The next gc, or the next run, deletes what it alone kept.")
	name := f.String("name", "", "`name` of the pin")
	config, err := parse(f, args, s, func() error { return pinName(*name) })
	if err != nil {
		return err
	}
	return amend(config, s.Notes, "unpin", func(_ context.Context, _ *cli.State, n, _ *backend.Record) error {
		return backend.WithoutPin(n, *name)
	}, func(*backend.Record) error {
		_, err := fmt.Fprintf(s.Out, "dropped pin %s\n", *name)
		return err
	})
}

func dropOutput(args []string, s cli.Streams) error {
	f := cli.NewFlags("sheaf drop-output", "Drops an output, with the messages that its sink lacks. If the program lists it, it goes on with the next epoch.")
	name := f.String("name", "", "`name` of the output")
	config, err := parse(f, args, s, func() error {
		if *name == "" {
			return errors.New("--name is missing: say which output; inspect lists them")
		}
		return nil
	})
	if err != nil {
		return err
	}
	waits := "nothing waited for its sink"
	return amend(config, s.Notes, "drop-output", func(_ context.Context, _ *cli.State, n, newest *backend.Record) error {
		for _, o := range newest.Outputs {
			if o.Name == *name && o.Epoch < newest.Epoch {
				waits = fmt.Sprintf("with the messages of epochs %d to %d, which its sink lacked", o.Epoch+1, newest.Epoch)
			}
		}
		return backend.DropOutput(n, *name)
	}, func(*backend.Record) error {
		_, err := fmt.Fprintf(s.Out, "dropped output %s: %s\n", cli.Text(*name), waits)
		return err
	})
}

func pinName(name string) error {
	if name == "" {
		return errors.New("--name is missing: say how the pin is called")
	}
	return backend.CheckPinName(name)
}

// amend appends a record to a state that another process may run meanwhile, and passes the new record to tell.
func amend(
	config backend.Config, notes io.Writer, tool string,
	change func(ctx context.Context, s *cli.State, n, newest *backend.Record) error, tell func(*backend.Record) error,
) error {
	ctx := context.Background()
	writer, err := newWriter(tool)
	if err != nil {
		return err
	}
	return cli.Write(ctx, config, func(s *cli.State) error {
		rec, err := s.Ledger.Amend(ctx, writer, s.Newest, func(n, newest *backend.Record) error { return change(ctx, s, n, newest) })
		if err != nil {
			return err
		}
		if was, is := s.Newest.Identity.Format, rec.Next(writer, rec.Time).Identity.Format; is != was {
			fmt.Fprintf(notes, "the store has format %d now: a program of v0.1.0 seals nothing more on it, until it is built with this release\n", is)
		}
		return tell(rec)
	})
}

// newWriter returns the identity under which a tool writes a record.
func newWriter(tool string) (vnode.Member, error) {
	id, err := uuid.NewV7()
	return vnode.Member{Instance: "sheaf-" + tool, Incarnation: id}, err
}
