package protocol

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// SavepointLife is how long a savepoint lasts that the coordinator makes before a change which shuts
// the previous program out. The instance drops it then: see actors/savepoints.go.
const SavepointLife = 7 * 24 * time.Hour

// keepSavepoint lets the record n keep the one before it for [SavepointLife]. It fails if people have
// taken its name, or all places.
func keepSavepoint(n, before *ledger.Record, name string, now vnode.Millis) error {
	makeRoomForPin(n, layout.MaxPins)
	return ledger.WithPinUntil(n, name, before, now+vnode.Millis(SavepointLife.Milliseconds()))
}

// VersionsKept is the number of versions whose savepoints stay. Each may hold a whole copy of the state.
const VersionsKept = 3

// keepVersion lets n, which begins a term, keep the record before it if the program has a higher version
// than the writer of the states. Only a seal of that term can convert them, so no crash can leave converted
// states without their savepoint.
func keepVersion(n, before *ledger.Record, version int, now vnode.Millis) {
	// Without an epoch there is nothing to go back to, and a lower format has no place for the expiry.
	if before.Epoch == 0 || version <= before.StateVersion || n.Identity.Format < layout.Level11 {
		return
	}

	// A release that crashes before it seals finds its savepoint at each start. That one stays, since its
	// record still lists the outputs of the old program.
	name := layout.SavepointBeforeVersion(version)
	if made, found := n.PinNamed(name); found && (made.Until == 0 || made.Epoch == before.Epoch) {
		return
	}

	others := slices.DeleteFunc(slices.Clone(n.Pins), func(p backend.Pin) bool {
		return p.Until == 0 || p.Name == name || !strings.HasPrefix(p.Name, layout.VersionSavepoints)
	})
	slices.SortFunc(others, func(a, b backend.Pin) int { return cmp.Compare(a.Seq, b.Seq) })
	for len(others) >= VersionsKept || len(others) > 0 && len(n.Pins) >= layout.MaxPins {
		_ = ledger.WithoutPin(n, others[0].Name) // it is there
		others = others[1:]
	}

	// This fails only if people have taken all places. The term begins all the same, since in a rollout the
	// old version has stopped committing by now. The instance warns of it.
	_ = keepSavepoint(n, before, name, now)
}

// lastOfOldVersion returns the record that n keeps for a way back: dated if n may pin that, and else newest.
func lastOfOldVersion(n, newest, dated *ledger.Record) *ledger.Record {
	if dated != nil && dated.Seq >= n.Floor.Seq {
		return dated
	}
	return newest
}

// markIncomplete marks the savepoints that lead back to the program before n, which begins a term. That
// program has left replies in its journal. They are sealed only by n's program, in a form that it cannot read.
func markIncomplete(n, before *ledger.Record) {
	var names []string
	if n.Identity.Format > before.Identity.Format {
		names = append(names, layout.SavepointBefore(int(n.Identity.Format)))
	}

	// A version that restarts finds its own replies, which no way back is meant to have.
	if n.Identity.AppVersion > before.Identity.AppVersion {
		names = append(names, layout.SavepointBeforeVersion(n.Identity.AppVersion))
	}
	for i, p := range n.Pins {
		if p.Until != 0 && slices.Contains(names, p.Name) {
			n.Pins[i].Incomplete = true
		}
	}
}
