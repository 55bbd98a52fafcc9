package landing

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

var errUnfinished = errors.New("it is in the middle of a transaction, whose messages in flight the import lacks: " +
	"pass on only the fields Of and Rows of Instance.At, or use sheaf export --raw and sheaf import")

// CheckImport refuses the state of an entity for an import without the events in flight. Its root would wait for
// ever, and its draft would be lost, or would repeat the changes of rows that a reader has already shown.
func CheckImport(key string, state []byte) error {
	if codec.BytesIn(codec.FieldAt(state, pendingField)) == nil {
		return nil
	}
	p, err := scan.PendingIn(key, state)
	if err != nil {
		return err
	}
	w := work.Of(p)
	if w.HasDrafts() || w.IsHeld() && isRoot(w.Holder().Wait()) {
		return errUnfinished
	}
	return nil
}

func isRoot(w pending.Wait) bool { return w.Transaction != "" || w.Flags.Has(pending.OwnSteps) }
