package protocol

import (
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// BeginAtLevel gives the first record of a term at least a level. The shell calls it before it
// carries out the effects of [NewCoordinatorRules].
func BeginAtLevel(c *CoordinatorRules, level int) {
	if c.put != nil { // or else the term was refused
		raiseLevel(c.put, level)
	}
}

// finalize grants a request for a level. Its sender has asked the members of one assignment for
// their releases, so it holds for no other.
func finalize(n *backend.Record, r Request) error {
	switch {
	case r.Version != n.Assignment.Version:
		return fmt.Errorf("%s: %w", r.Doing(), ErrChanged)
	case r.Level < 0 || r.Level > layout.NewestFormat:
		return fmt.Errorf("%s: the coordinator knows levels up to %d", r.Doing(), layout.NewestFormat)
	}
	raiseLevel(n, r.Level)
	return nil
}

func raiseLevel(n *backend.Record, level int) {
	n.Identity.Format = max(n.Identity.Format, uint32(level)) //nolint:gosec // one of the formats
}
