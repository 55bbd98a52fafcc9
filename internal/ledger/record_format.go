package ledger

import (
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/vnode"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

const (
	ledgerFormat = layout.OldestFormat
	format4      = 4
	format5      = 5
	newestFormat = layout.NewestFormat
)

// Level returns the format of the store as of this record.
func (r *Record) Level() int { return int(r.Identity.Format) }

// IsOlder reports whether the record has the format of an earlier release, so that the next term raises it.
func (r *Record) IsOlder() bool { return r.Level() < newestFormat }

// RequireLevel returns an error if the record's format has no place for a feature. Only the commands of sheaf
// need to ask, since a program raises the store when it starts.
func (r *Record) RequireLevel(needed int, feature string) error {
	if r.Level() >= needed {
		return nil
	}
	const text = "%s needs a store of format %d, and this one has %d: " +
		"start the program with this release of Sheaf first"
	return fmt.Errorf(text, feature, needed, r.Level())
}

// format returns the format in which a record is written. It never falls from one record to the next.
func (r *Record) format() uint32 {
	switch {
	case slices.ContainsFunc(r.Pins, func(p backend.Pin) bool { return p.Until != 0 }), r.KeyClock != (receipt.Clock{}),
		!r.Kept.isZero(), r.Outage != (vnode.Outage{}), r.KnowsBacklogs():
		return max(r.Identity.Format, layout.Level11)
	case slices.ContainsFunc(r.Steering.Orders, func(o steer.Order) bool { return o.Verb != "" }),
		r.Steering.Waiters:
		return max(r.Identity.Format, layout.Level9)
	case slices.ContainsFunc(r.Cuts, func(c backend.Cut) bool { return c.Fingerprint != 0 }), r.Steering.Holds,
		r.lacks != (backend.Digest{}):
		return max(r.Identity.Format, layout.Level8)
	case !r.Steering.IsZero():
		return max(r.Identity.Format, steer.Format)
	case r.Identity.Format >= format5:
		return r.Identity.Format
	case r.fence || len(r.History) > 0 || len(r.Copies) > 0 || r.namesHosts() || r.keepsParcels(),
		len(r.Marks) > 0 || r.Journal.ID != 0:
		return format5
	case r.Repaired != 0 || len(r.Skips) > 0 || r.Waking.Len() > 0 || r.parks() ||
		r.Identity.Parent != nil && r.Identity.Parent.Parent != nil,
		r.Sent != (Sent{}) || r.Settled != 0 || r.Feeds():
		return max(r.Identity.Format, format4)
	}
	return r.Identity.Format
}

// Older records live on in savepoints and backups, and a program begins its first term on one. These
// methods say what their writers did otherwise.

// mayRest reports whether an epoch may keep the older slice of a vnode that has not changed.
func (r *Record) mayRest() bool { return r.Identity.Format >= format4 }

// mayHost reports whether a record may carry segments, and so outlast its neighbours.
func (r *Record) mayHost() bool { return r.Identity.Format >= format5 }

// mayHaveHistory reports whether the record's format has steps of the history.
func (r *Record) mayHaveHistory() bool { return r.format() >= format5 }

// mayRelay reports whether an epoch may apply events that were sent in that same epoch.
func (r *Record) mayRelay() bool { return r.Identity.Format > format5 }

// sharesShape reports whether a long shape of the states is in an object of its own.
func (r *Record) sharesShape() bool { return r.format() >= layout.Level8 }

// mayClaim reports whether all writers make a fence after an epoch that is in objects of its own.
func (r *Record) mayClaim() bool { return r.Identity.Format >= layout.LargeEpochs }
