package storetool

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

const aboutGC = `Deletes every object of a state that no retained record and no pin reaches. It raises the floor first, if that frees
at least half as many records as it keeps. If it is ended early, the next one deletes the rest.`

func gc(args []string, s cli.Streams) error {
	f := cli.NewFlags("sheaf gc", aboutGC)
	retain := f.Int("retain", 64, "`records` to keep, the newest included; messages that wait for a sink stay besides")
	dry := f.Bool("dry-run", false, "show what would be deleted and change nothing")
	asJSON := f.Bool("json", false, "print it as JSON")
	config, err := parse(f, args, s, func() error {
		if *retain < 2 {
			return fmt.Errorf("--retain %d: want 2 or more", *retain)
		}
		return nil
	})
	if err != nil {
		return err
	}
	ctx := context.Background()
	if *dry {
		return cli.Read(ctx, config, func(state *cli.State) error {
			ledger, _, err := backend.OpenReader(ctx, backend.DryRun(state.Objects))
			if err != nil {
				return err
			}
			return collect(ctx, ledger, *retain, true, *asJSON, s.Out)
		})
	}
	return cli.Write(ctx, config, func(state *cli.State) error { return collect(ctx, state.Ledger, *retain, false, *asJSON, s.Out) })
}

// collection is the result of a collection, real or simulated.
type collection struct {
	DryRun   bool  `json:"dry_run"`
	Records  int   `json:"records"`
	Segments int   `json:"segments"`
	Bytes    int64 `json:"bytes"`
	Left     int   `json:"left"` // objects that could not be deleted
	Passes   int   `json:"passes"`
	Floor    floor `json:"floor"`
}

func collect(ctx context.Context, ledger *backend.Ledger, retain int, dry, asJSON bool, w io.Writer) error {
	writer, err := newWriter("gc")
	if err != nil {
		return err
	}
	done, err := ledger.Collect(ctx, writer, backend.Retention{Records: retain}, backend.CollectorConfig{Parallel: 32})
	if done.Newest == nil {
		return err
	}
	c := collection{
		DryRun: dry, Records: done.Records, Segments: done.Segments, Bytes: done.Bytes, Left: done.Left, Passes: done.Passes,
		Floor: newFloor(done.Newest),
	}
	return errors.Join(err, c.write(w, asJSON))
}

func (c *collection) write(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(c)
	}
	what := "deleted"
	if c.DryRun {
		what = "would delete"
	}
	_, err := fmt.Fprintf(w, "%s %s records and %s segments, %s bytes; the floor is record %d\n", what,
		cli.Count(int64(c.Records)), cli.Count(int64(c.Segments)), cli.Count(c.Bytes), c.Floor.Record)
	return err
}
