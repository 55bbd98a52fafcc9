package storetool

import (
	"context"
	"fmt"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/level"
)

const aboutFinalize = `Ends an upgrade of Sheaf: raises the store's level (the version of its format)
to the level of this release. Afterwards older releases are refused, so first upgrade the programs
that read the store through a view or a feed.
The program must be running. If members or clients are too old, each is named, and nothing changes.`

// finalized is the result of sheaf finalize.
type finalized struct {
	Before int `json:"level_before"`
	Level  int `json:"level"`
}

func finalize(args []string, s cli.Streams) error {
	c := newCommand("finalize", aboutFinalize, s).mayRehearse()
	return c.run(args, func(ctx context.Context) error {
		// A dry run writes too: its question reaches the members as a sidecar object.
		return cli.Write(ctx, c.state, func(s *cli.State) error {
			result := finalized{Before: level.Of(s.Newest), Level: layout.NewestFormat}
			if level.Final(s.Newest) {
				return report(c, result, fmt.Sprintf("the store has level %d already", result.Level))
			}
			c.meter.Show("ask the members", 0, 0)
			if err := level.Ask(ctx, s.Objects, s.Ledger, c.dryRun); err != nil {
				return err
			}
			return report(c, result, fmt.Sprintf("%s the store from level %d to level %d",
				c.did("raised", "raise"), result.Before, result.Level))
		})
	})
}
