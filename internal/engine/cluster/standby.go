package cluster

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// Inheritance lists the vnodes that this member loads before their owner is lost. It is immutable.
// A wrong list costs only time: a restore reads what the record has beyond a copy.
type Inheritance struct {
	// Vnodes would come from any one member that is lost, with the setting cluster.standby. Without it
	// they are those of Urgent.
	Vnodes []vnode.ID
	Urgent []vnode.ID      // those whose owner seems lost already
	Valid  context.Context // ends when another list replaces this one
	end    context.CancelFunc
}

// Heir keeps the [Inheritance] of a member of an elastic cluster up to date.
type Heir struct {
	process *local.Process
	newest  *local.Newest
	config  *api.ClusterConfig
	book    *addressBook
	now     atomic.Pointer[Inheritance]

	// What now follows from. Only the follower uses these.
	version uint64
	listed  *map[string]remote.Member
	doubted []vnode.Member
}

func newHeir(here local.Parts, c Parts) *Heir {
	h := &Heir{process: here.Process, newest: here.Newest, config: c.Config, book: c.book}
	h.replace(&Inheritance{})
	return h
}

// Inheritance returns the current list.
func (h *Heir) Inheritance() *Inheritance { return h.now.Load() }

// look takes the members that seem lost, and reports whether the list has changed.
func (h *Heir) look(doubted []vnode.Member) (changed bool) {
	if h.config.Membership == nil || h.process.Client() {
		return false
	}
	a, listed := h.newest.Load().Rec.Assignment, h.book.present.Load()
	if a.Version == h.version && listed == h.listed && slices.Equal(doubted, h.doubted) {
		return false
	}
	h.version, h.listed, h.doubted = a.Version, listed, doubted

	next, old := h.inheritance(a), h.now.Load()
	if slices.Equal(next.Vnodes, old.Vnodes) && slices.Equal(next.Urgent, old.Urgent) {
		return false
	}
	h.replace(next)
	return true
}

func (h *Heir) inheritance(a vnode.Assignment) *Inheritance {
	next, self := &Inheritance{}, slices.Index(a.Members, h.process.Self())
	if self < 0 {
		// A member that is put out keeps its standby. It may be back soon, or be the last one left.
		if h.config.Standby {
			next.Vnodes = h.now.Load().Vnodes
		}
		return next
	}

	// Only the coordinator has the reports, but the membership knows what matters of them.
	reports := make([]protocol.MemberReport, len(a.Members))
	for i, m := range a.Members {
		listed := h.book.listed()[m.Instance]
		reports[i] = protocol.MemberReport{Weight: listed.Weight, Leaving: listed.Leaving}
	}
	coordinator := slices.Index(a.Members, h.newest.Load().Rec.Coordinator)
	for lost, m := range a.Members {
		urgent := slices.Contains(h.doubted, m)
		if lost == self || !urgent && !h.config.Standby {
			continue
		}
		known := reports
		if lost == coordinator {
			known = knownToSuccessor(reports, lost)
		}
		vnodes := protocol.Inherits(a, known, lost, self)
		next.Vnodes = append(next.Vnodes, vnodes...)
		if urgent {
			next.Urgent = append(next.Urgent, vnodes...)
		}
	}
	return next
}

// knownToSuccessor returns the reports by which the vnodes of a lost coordinator are shared out. The first of
// the other members succeeds it, and has only its own report when it begins its term.
func knownToSuccessor(reports []protocol.MemberReport, lost int) []protocol.MemberReport {
	successor := 0
	if lost == 0 {
		successor = 1
	}
	known := make([]protocol.MemberReport, len(reports))
	known[successor] = reports[successor]
	return known
}

func (h *Heir) replace(next *Inheritance) {
	next.Valid, next.end = context.WithCancel(h.process.Context())
	if old := h.now.Swap(next); old != nil {
		old.end()
	}
}
