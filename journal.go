package sheaf

import (
	"context"
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/scribe"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/record/journal"
)

// openJournal is the journal of an instance.
type openJournal struct {
	disk   journal.Disk
	ledger *backend.Ledger
	scribe *scribe.Scribe // nil if the store has no journal
}

// journalOf opens the journal that the store has, or that the config asks for. It returns the newest record, which may be a new one.
func journalOf(ctx context.Context, c backend.Config, l *backend.Ledger, newest *backend.Record, p backend.Program) (j openJournal, _ *backend.Record, err error) {
	switch has := journal.IDOf(newest) != 0; {
	case !has && !c.Journal:
		return j, newest, nil
	case c.Backend != backend.KindLocal:
		return j, nil, fmt.Errorf("%w, and only state.backend = \"local\" can read it: start the program once with that, and close it", backend.ErrJournal)
	}
	j.disk, j.ledger = storehook.Journal(ctx, c), l
	if journal.IDOf(newest) == 0 {
		if newest, err = journal.Begin(ctx, j.disk, l, lifecycle.NewWriter("journal"), newest); err != nil {
			return j, nil, err
		}
	}
	files, found, err := journal.Open(j.disk, newest)
	if err != nil {
		return j, nil, err
	}
	types := messageTypes(p)
	if found.Types != 0 && found.Types != types { // no record knows of these messages, so none has checked their types
		return j, nil, errors.Join(fmt.Errorf("%w, with messages of a program that sends other events or has other outputs (%s): "+
			"start that program once, and close it", backend.ErrJournal, outputNames(newest)), files.Close())
	}
	j.scribe = scribe.New(files, found, newest, types, c.Journal)
	return j, newest, nil
}

func outputNames(rec *backend.Record) string {
	var names []string
	for i := range rec.Outputs {
		names = append(names, rec.Outputs[i].Name)
	}
	return fmt.Sprintf("the store has %q", names)
}

// messageTypes returns a number that stands for the outputs of a program, and for the events that its keys send.
func messageTypes(p backend.Program) uint64 {
	var text []byte
	for _, o := range p.Outputs {
		if !o.Result {
			text = fmt.Appendf(text, "%q %q ", o.Name, o.Shape)
		}
	}
	if p.Sends {
		text = append(text, p.EventShape...)
	}
	return xxh3.Hash(text) | 1
}

// close closes the files. If it is to end the journal and epochs have replaced all notes, the store then has none.
func (j openJournal) close(ctx context.Context, end bool) error {
	if j.scribe == nil {
		return nil
	}
	if err := j.scribe.Close(); err != nil || !end || len(j.scribe.Pending()) > 0 {
		return err
	}
	return journal.End(ctx, j.disk, j.ledger, lifecycle.NewWriter("journal"), nil)
}
