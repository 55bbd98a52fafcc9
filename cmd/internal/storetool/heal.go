package storetool

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

const aboutHeal = `Replaces each damaged or missing object of a store by its copy in a backup, once that copy has the digests
that the store's records name. Nothing is lost, and the program may run meanwhile: it continues by itself.`

const adviceWithoutCopy = "try other backups. If sheaf verify finds no fault after sheaf gc --retain 2, only " +
	"the history was damaged. Otherwise roll back to a pin that is whole, or restore a backup: " +
	"both lose the later epochs"

func heal(args []string, s cli.Streams) error {
	c := newCommand("heal", aboutHeal, s).mayRehearse()
	from := c.place("from", "the backups")
	object := c.String("object", "", "heal only the object with this `key`, instead of reading all of the store")
	return c.run(args, func(ctx context.Context) error {
		place, err := from()
		if err != nil {
			return err
		}
		options := lifecycle.HealOptions{Object: *object, DryRun: c.dryRun, Progress: c.meter.Show}
		healed, err := healPlace(ctx, c.state, place, options)
		if errors.Is(err, lifecycle.ErrNotInBackup) {
			err = fmt.Errorf("%w\n%s", err, adviceWithoutCopy)
		}
		if err != nil && len(healed) == 0 {
			return err
		}
		return errors.Join(c.reportHealed(healed), err)
	})
}

func healPlace(ctx context.Context, state, from backend.Config, options lifecycle.HealOptions) (
	healed []lifecycle.Healed, err error,
) {
	access := lifecycle.Beside
	if options.DryRun {
		access = lifecycle.Reading
	}
	err = lifecycle.InPlace(ctx, from, lifecycle.Reading, func(archive backend.Objects) error {
		return lifecycle.InStore(ctx, state, access, func(s *cli.State) error {
			healed, err = s.Heal(ctx, archive, options)
			return err
		})
	})
	return healed, err
}

func (c *command) reportHealed(healed []lifecycle.Healed) error {
	if len(healed) == 0 {
		return report(c, []lifecycle.Healed{}, "nothing is damaged")
	}
	var lines []string
	for _, m := range healed {
		lines = append(lines, fmt.Sprintf("%s %s from backup %d, %s bytes",
			c.did("healed", "heal"), cli.Text(m.Object), m.Backup, cli.Count(m.Bytes)))
	}
	return report(c, healed, strings.Join(lines, "\n"))
}
