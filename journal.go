package sheaf

import (
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/journal"
)

// openJournal is the journal of an instance.
type openJournal struct {
	disk   journal.Disk
	ledger *backend.Ledger
	writer *journal.Writer // nil if the store has no journal
}

// journalOf opens the journal that the store has, or that the config asks for. It returns the newest record, which may be a new one.
func journalOf(ctx context.Context, c backend.Config, l *backend.Ledger, newest *backend.Record, p backend.Program) (j openJournal, _ *backend.Record, err error) {
	switch has := journal.IDOf(newest) != 0; {
	case !has && !c.Journal:
		return j, newest, nil
	case c.Backend != backend.KindLocal:
		return j, nil, fmt.Errorf("%w, and only state.backend = \"local\" can read it: start the program once with that, and close it", backend.ErrJournal)
	}
	j.disk, j.ledger = storehook.Journal(ctx, journal.DiskOf(c)), l
	if journal.IDOf(newest) == 0 {
		if newest, err = journal.Begin(ctx, j.disk, l, lifecycle.NewWriter("journal"), newest, p); err != nil {
			return j, nil, err
		}
	}
	files, found, err := journal.Open(j.disk, newest)
	if err != nil {
		return j, nil, err
	}
	if newest, err = found.Admit(ctx, l, lifecycle.NewWriter("journal"), newest, p); err != nil {
		return j, nil, errors.Join(err, files.Close())
	}
	j.writer = journal.NewWriter(files, found, newest, journal.TypesOf(p), c.Journal)
	return j, newest, nil
}

// close closes the files. If it is to end the journal and epochs have replaced all notes, the store then has none.
func (j openJournal) close(ctx context.Context, end bool) error {
	if j.writer == nil {
		return nil
	}
	if err := j.writer.Close(); err != nil || !end || len(j.writer.Pending()) > 0 {
		return err
	}
	return journal.End(ctx, j.disk, j.ledger, lifecycle.NewWriter("journal"), nil)
}
