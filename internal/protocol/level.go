package protocol

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// raiseLevel gives the record n at least a level. Older releases then refuse the store, so n also keeps
// the record before as a savepoint, from which a fork takes them back. One record does both, so no
// crash can leave a raised store without its savepoint.
func raiseLevel(n, before *ledger.Record, level int, now vnode.Millis) error {
	format := uint32(level) //nolint:gosec // one of the formats
	if n.Identity.Format >= format {
		return nil
	}

	// Without an epoch there is nothing to go back to, and a lower format has no place for the expiry.
	if before.Epoch > 0 && level >= layout.Level11 {
		if err := keepSavepoint(n, before, layout.SavepointBefore(level), now); err != nil {
			return fmt.Errorf("make a savepoint before the store rises to format %d: %w", level, err)
		}
	}
	n.Identity.Format = format
	return nil
}
