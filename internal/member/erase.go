package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/continuous"
	"github.com/sheaf-go/sheaf/internal/erase/eraser"
	"github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/internal/mirror/folder"
	"github.com/sheaf-go/sheaf/internal/tables"
)

// Erase also erases the mirrors, and warns of each place where deleted data remains.
func (m *member) Erase(ctx context.Context) error {
	if err := m.Instance.Erase(ctx); err != nil {
		return err
	}
	if err := m.eraseMirrors(ctx); err != nil {
		return err
	}
	m.warnOfBackup()
	m.warnOfCopies(ctx)
	m.warnOfWaiting()
	return nil
}

// eraseMirrors waits for those of this member, and tells the caller of Erase where else their rows may lie.
func (m *member) eraseMirrors(ctx context.Context) error {
	var remains error
	for _, mirror := range m.mirrors.All() {
		if err := mirror.Erase(ctx); err != nil {
			return err
		}
		remains = errors.Join(remains, mirror.Remains())
	}
	if remains != nil {
		m.Warn("erase the SQL mirror", remains)
	}
	return folder.RemoveIdle(m.offered.MirrorFolder())
}

// mirrorFolder is [folder.Of].
func mirrorFolder(c backend.Config, app string) string {
	return folder.Of(c, app, func() string { return string(tables.DefaultDirectory()) })
}

// warnOfBackup tells the caller of Erase that the continuous backup still has what was erased.
func (m *member) warnOfBackup() {
	if location := m.backup.Status().Location; location != "" {
		m.Warn("erase the continuous backup", errors.New(continuous.StillHolds(location, time.Now())))
	}
}

// warnOfCopies tells the caller of Erase about the entities that keep values which it may take for gone.
func (m *member) warnOfCopies(ctx context.Context) {
	const doing = "erase the copies in entities"
	count, first := 0, ""
	err := m.app.EachCopy(ctx, m.Instance.Scan, func(key any, what string) {
		if count++; count == 1 {
			first = fmt.Sprintf("%.200q keeps %s", key, what)
		}
	})
	switch {
	case err != nil:
		m.Warn(doing, fmt.Errorf("it is not known whether any remain: %w", err))
	case count > 0:
		const text = "entities with copies that their commands cannot see: %d; %s: " +
			"if these must go, let a command call Turn.DropCopies, and erase again"
		m.Warn(doing, fmt.Errorf(text, count, first))
	default:
		m.NoteProblem(api.ProblemAdvice, doing, nil)
	}
}

// warnOfWaiting tells the caller of Erase about the events that wait for a fix, which keep their data.
func (m *member) warnOfWaiting() {
	const doing = "erase the events that wait"
	keys := m.newest().Kept.Keys
	if keys == 0 {
		m.NoteProblem(api.ProblemAdvice, doing, nil)
		return
	}
	const text = "keys whose events or timers wait for a fix, and keep their data: %d; sheaf pending names them: " +
		"if these must go, run sheaf drop-pending, and erase again"
	m.Warn(doing, fmt.Errorf(text, keys))
}

// readerTime is how long a reader in another process may need the epoch that it has found.
const readerTime = 5 * time.Second

// erasingOf returns the settings of the eraser, for a config with its defaults.
func erasingOf(c settings.Config) eraser.Config {
	return eraser.Config{
		Schedule:    eraser.Schedule{Period: c.State.EraseAfter, History: max(c.History, c.PinnedFor(), readerTime)},
		FeedHistory: c.FeedHistory > 0,
		Tidy: func(ctx context.Context, objects backend.Objects, newest *ledger.Record) error {
			return tidyStore(ctx, c.State, objects, newest)
		},
	}
}

// tidyStore removes what crashed processes have left in the directory of a store, or in a copy of that.
func tidyStore(ctx context.Context, c backend.Config, objects backend.Objects, newest *ledger.Record) error {
	if err := folder.RemoveIdle(mirrorFolder(c, newest.Identity.App)); err != nil {
		return err
	}
	disk := journal.DiskOf(c)
	if journal.IDOf(newest) == 0 {
		if err := journal.RemoveEnded(ctx, disk, objects); err != nil {
			return err
		}
	}
	if disk == nil {
		return nil
	}
	store, err := c.OpenBeside(ctx) // each opening removes the unfinished files of dead writers
	if err != nil {
		return err
	}
	return store.Close()
}
