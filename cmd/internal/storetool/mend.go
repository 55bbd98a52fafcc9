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

const aboutMend = `Replaces each damaged or missing object of a store by its copy in a backup, once that copy has the digests
that the store's records name. Nothing is lost, and the program may run meanwhile: it continues by itself.`

const adviceWithoutCopy = "try other backups. If sheaf verify finds no fault after sheaf gc --retain 2, only " +
	"the history was damaged. Otherwise roll back to a pin that is whole, or restore a backup: " +
	"both lose the later epochs"

func mend(args []string, s cli.Streams) error {
	c := newCommand("mend", aboutMend, s).mayRehearse()
	from := c.place("from", "the backups")
	object := c.String("object", "", "mend only the object with this `key`, instead of reading all of the store")
	return c.run(args, func(ctx context.Context) error {
		place, err := from()
		if err != nil {
			return err
		}
		options := lifecycle.MendOptions{Object: *object, DryRun: c.dryRun, Progress: c.meter.Show}
		mended, err := mendPlace(ctx, c.state, place, options)
		if errors.Is(err, lifecycle.ErrNotInBackup) {
			err = fmt.Errorf("%w\n%s", err, adviceWithoutCopy)
		}
		if err != nil && len(mended) == 0 {
			return err
		}
		return errors.Join(c.reportMended(mended), err)
	})
}

func mendPlace(ctx context.Context, state, from backend.Config, options lifecycle.MendOptions) (
	mended []lifecycle.Mended, err error,
) {
	access := lifecycle.Beside
	if options.DryRun {
		access = lifecycle.Reading
	}
	err = lifecycle.InPlace(ctx, from, lifecycle.Reading, func(archive backend.Objects) error {
		return lifecycle.InStore(ctx, state, access, func(s *cli.State) error {
			mended, err = s.Mend(ctx, archive, options)
			return err
		})
	})
	return mended, err
}

func (c *command) reportMended(mended []lifecycle.Mended) error {
	if len(mended) == 0 {
		return report(c, []lifecycle.Mended{}, "nothing is damaged")
	}
	var lines []string
	for _, m := range mended {
		lines = append(lines, fmt.Sprintf("%s %s from backup %d, %s bytes",
			c.did("mended", "mend"), cli.Text(m.Object), m.Backup, cli.Count(m.Bytes)))
	}
	return report(c, mended, strings.Join(lines, "\n"))
}
