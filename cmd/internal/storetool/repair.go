package storetool

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/repair"
	"github.com/sheaf-go/sheaf/vnode"
)

// repairCommand is a command that writes one repair into the ledger.
type repairCommand struct {
	name  string
	flags *flag.FlagSet
	now   bool // the time is that of this machine
	repair.Repair
}

func newRepairCommand(name string, kind repair.Kind, about string) *repairCommand {
	c := &repairCommand{name: name, flags: cli.NewFlags("sheaf "+name, about), Repair: repair.Repair{Kind: kind}}
	if kind != repair.SetBack {
		c.flags.StringVar(&c.Source, "source", "", "`name` of the source or resumable producer")
	}
	return c
}

func skipEvent(args []string, s cli.Streams) error {
	c := newRepairCommand("skip-event", repair.Skip, "Sends an unsealed event to the dead letters: one whose update never returns, or that cannot be read.")
	c.flags.Uint64Var(&c.Position, "position", 0, "position `N` of the event")
	cancel := c.flags.Bool("cancel", false, "take back a skip whose event is not sealed yet")
	return c.run(args, s, func() error {
		if *cancel {
			c.Kind = repair.Unskip
		}
		if c.Position == 0 {
			return errors.New("--position is missing: say which event; the status of the program names it")
		}
		return nil
	})
}

func forgetSource(args []string, s cli.Streams) error {
	return newRepairCommand("forget-source", repair.Forget,
		"Removes the name and the position of a source that nobody reads. If it is ever attached again, its events count again.").run(args, s)
}

func reopenSource(args []string, s cli.Streams) error {
	return newRepairCommand("reopen-source", repair.Reopen,
		"Takes back the end of a source. After its next start, the program reads on behind the last sealed event.").run(args, s)
}

func setTimeBack(args []string, s cli.Streams) error {
	c := newRepairCommand("set-time-back", repair.SetBack, "Sets the time of the app back, after a wrong clock or an event from the future.")
	to := c.flags.String("to", "", "the right `time`: now, or with event time that of the newest right event, such as 2026-03-01T12:00:00Z")
	return c.run(args, s, func() (err error) {
		at := time.Now()
		if c.now = *to == "now"; !c.now {
			at, err = time.Parse(time.RFC3339, *to)
		}
		if c.Time = vnode.MillisOf(at); err != nil {
			return fmt.Errorf("--to is %q: say now, or a time such as 2026-03-01T12:00:00Z", *to)
		}
		return nil
	})
}

// repaired is the output of a repair.
type repaired struct {
	Repair string `json:"repair"`
	Cut    uint64 `json:"cut,omitempty"`    // sealed position of the source before
	Record uint64 `json:"record,omitempty"` // 0 for a dry run
}

func (c *repairCommand) run(args []string, s cli.Streams, checks ...func() error) error {
	dry, asJSON := c.flags.Bool("dry-run", false, "only check that the repair fits"), c.flags.Bool("json", false, "print the result as JSON")
	config, err := parse(c.flags, args, s, append(checks, func() error {
		if c.Kind != repair.SetBack && c.Source == "" {
			return errors.New("--source is missing: say which source; inspect lists them")
		}
		return nil
	})...)
	if err != nil {
		return err
	}
	done := repaired{Repair: c.String()}
	change := func(_ context.Context, _ *cli.State, n, newest *backend.Record) error {
		cut, _ := newest.CutOf(c.Source)
		done.Cut = cut.At
		if c.now && slices.ContainsFunc(newest.Cuts, func(c backend.Cut) bool { return c.Newest != 0 }) {
			return fmt.Errorf("the time of this app follows its sources, and older events would be late: give --to the time of the newest right event, "+
				"such as %s if they are live", c.Time.Time().Format(time.RFC3339))
		}
		return c.Apply(n)
	}
	if ctx := context.Background(); *dry {
		err = cli.Read(ctx, config, func(s *cli.State) error { return change(ctx, s, s.Newest.Next(vnode.Member{}, time.Now()), s.Newest) })
	} else {
		err = amend(config, s.Notes, c.name, change, func(rec *backend.Record) error { done.Record = rec.Seq; return nil })
	}
	if err != nil {
		return err
	}
	if c.Kind == repair.Forget {
		fmt.Fprintln(s.Notes, "a program that attaches this source again counts its events again")
	}
	if *asJSON {
		return json.NewEncoder(s.Out).Encode(done)
	}
	_, err = fmt.Fprintln(s.Out, done)
	return err
}

func (r repaired) String() string {
	text := r.Repair
	if r.Cut != 0 {
		text += fmt.Sprint(", which is sealed up to position ", r.Cut)
	}
	if r.Record == 0 {
		return "would " + text
	}
	return fmt.Sprintf("%s: done, with record %d", text, r.Record)
}
