package storetool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/continuous"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/erase"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

const aboutErase = `Removes deleted, overwritten, delivered and expired data from all files of a store.
It also drops older checkpoints and scheduled savepoints, so you cannot roll back to them.
Other savepoints and undelivered messages are kept, and erasing waits until they are gone.
The program does the work while it runs, or at its next start. An idle app that has no entities
and does not set state.erase_after may begin only at its next event.
The command succeeds only once everything is erased.
With --cancel, it stops erasing instead. With state.erase_after, the next round begins after half that time.`

// erased is the result of sheaf erase.
type erased struct {
	Through   time.Time `json:"erased_through,omitzero"`
	Versions  bool      `json:"bucket_keeps_versions,omitempty"`
	Backup    bool      `json:"continuous_backup_holds_it,omitempty"`
	Cancelled bool      `json:"cancelled,omitempty"`
	// Only for a dry run.
	Dropped []string `json:"dropped_pins,omitempty"`
	Holding []string `json:"holding_pins,omitempty"`
}

func eraseNow(args []string, s cli.Streams) error {
	c := newCommand("erase", aboutErase, s).mayRehearse()
	wait := c.Duration("wait", time.Minute,
		"stop waiting if erasing makes no progress for this `time`; that does not cancel the erasing")
	cancel := c.Bool("cancel", false, "stop the erasing that runs or was asked for")
	return c.run(args, func(ctx context.Context) error {
		if *cancel {
			return c.cancelErase(ctx)
		}
		rec, err := c.amend(ctx, func(_ *cli.State, n, newest *ledger.Record) error {
			erase.Ask(n)
			return newest.RequireLevel(layout.Level7, "erasing")
		})
		if err != nil {
			return err
		}
		if c.dryRun {
			return c.rehearseErase(rec)
		}
		return cli.Read(ctx, c.state, func(s *cli.State) error {
			done, err := c.awaitErased(ctx, s.Ledger, rec, *wait)
			if err != nil {
				return fmt.Errorf("%w\nthe request stays in the store, and sheaf inspect shows when it is done", err)
			}
			result := erased{Through: erase.Through(done), Versions: layout.KeepsDeleted(s.Objects)}
			text := erasedText(result.Through)
			if result.Versions {
				text += "\nbut " + erase.ErrVersions.Error()
			}
			if result.Backup, err = continuous.WasMade(ctx, s.Objects); err != nil {
				return err
			}
			if result.Backup {
				text += "\nbut " + continuous.StillHolds(cmp.Or(c.state.Backup, "state.backup"), result.Through)
			}
			return report(c, result, text)
		})
	})
}

func (c *command) cancelErase(ctx context.Context) error {
	c.freesRoom = true // the round may have filled the disk
	rec, err := c.amend(ctx, func(_ *cli.State, n, _ *ledger.Record) error {
		if !erase.Cancel(n) {
			return errors.New("nothing was cancelled: no erasing runs or was asked for")
		}
		return nil
	})
	if err != nil {
		return err
	}
	text := "cancelled erasing: deleted data may still be in the store"
	if c.dryRun {
		text = "would cancel erasing"
	}
	return report(c, erased{Through: erase.Through(rec), Cancelled: !c.dryRun}, text)
}

func erasedText(through time.Time) string {
	return "erased all that was deleted before " + through.UTC().Format(time.RFC3339)
}

func (c *command) rehearseErase(rec *ledger.Record) error {
	result := erased{Through: erase.Through(rec)}
	for _, p := range rec.Pins {
		if erase.GivesWay(p) {
			result.Dropped = append(result.Dropped, p.Name)
		} else {
			result.Holding = append(result.Holding, p.Name)
		}
	}
	text := fmt.Sprintf("would rewrite the state, and drop the epochs up to %d and %d automatic savepoints",
		rec.Epoch, len(result.Dropped))
	if len(result.Holding) > 0 {
		text += "\nthese savepoints would hold it back: " + strings.Join(result.Holding, ", ")
	}
	return report(c, result, text)
}

// awaitErased returns the record in which the request of another one is fulfilled.
func (c *command) awaitErased(
	ctx context.Context, ledger *ledger.Ledger, rec *ledger.Record, patience time.Duration,
) (_ *ledger.Record, err error) {
	wait := erase.Wait{Asked: rec.Seq}
	var step string
	var since time.Time
	for {
		if over, err := wait.Over(rec); over {
			return rec, err
		}
		awaits := erase.Awaits(rec)
		if awaits.Error() != step {
			step, since = awaits.Error(), time.Now()
			short, _, _ := strings.Cut(step, ":")
			c.meter.Show(short, 0, 0)
		}
		switch {
		case time.Since(since) < patience:
		case rec.Seq == wait.Asked:
			return nil, fmt.Errorf("%w: a stopped program erases at its next start, "+
				"and an idle one without state.erase_after at its next event", awaits)
		default:
			return nil, awaits
		}
		if err := backoff.Pause(ctx, 250*time.Millisecond); err != nil {
			return nil, err
		}
		if rec, err = ledger.Newest(ctx, rec); err != nil {
			return nil, err
		}
	}
}

func (i *inspection) writeErasure(line func(name, format string, args ...any)) {
	if !i.Erased.IsZero() {
		line("erased", "all that was deleted before %s", i.Erased.Format(time.RFC3339))
	}
	if i.Erasing != "" {
		line("erasing", "%s", i.Erasing)
	}
}

// erasedIn returns the lines of sheaf status on erasing; empty if the store has never erased.
func erasedIn(o api.Overview) (lines string) {
	for i := 0; i < len(o.Members) && lines == ""; i++ {
		e := o.Members[i].Status.Erasure
		if !e.Through.IsZero() {
			lines += erasedText(e.Through) + "\n"
		}
		if e.Step != "" {
			lines += "erasing: " + explain.Visible(e.Step) + "\n"
		}
	}
	return lines
}
