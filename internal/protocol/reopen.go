package protocol

import (
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// The end of a source lasts for one run. The first offer of the next run takes it back, in the record that
// assigns the source; see ingest/offers.go.

// staysEnded reports whether a source has ended, and the offer of a member does not take that back.
func (s *assigner) staysEnded(source string, report *MemberReport) bool {
	cut, _ := s.rec.CutOf(source)
	_, reopens := slices.BinarySearch(report.Reopens, source)
	return cut.Ended && (!reopens || report.ReopensAt != s.rec.Assignment.Version)
}

// mayReopen reports whether a cut is that of an ended log. A resumable producer and an inlet finish for good.
func mayReopen(cut *backend.Cut) bool {
	_, isInlet := layout.InletName(cut.Source)
	return cut.Ended && cut.Log != "" && !isInlet
}

// reopenAssigned takes back the ends of the sources that offers have brought into the assignment of n.
func (c *CoordinatorRules) reopenAssigned(n *backend.Record) {
	wasOver := n.Ended()
	for i := range n.Cuts {
		if _, isAssigned := findSource(n.Assignment.Sources, n.Cuts[i].Source); isAssigned {
			n.Cuts[i].Ended = false
		}
	}
	if wasOver && !n.Ended() && c.events != nil {
		c.events.beginRun(n)
	}
}

// beginRun follows if a job reads on, all of whose sources had ended.
func (c *eventClock) beginRun(n *backend.Record) {
	// The app has said that its time needs all of these. They would otherwise count without being attached.
	// But another member may be in the run that has ended them, and would not attach them again.
	if len(n.Inputs()) <= c.Sources && len(n.Assignment.Members) == 1 {
		for i := range n.Cuts {
			if mayReopen(&n.Cuts[i]) {
				n.Cuts[i].Ended = false
			}
		}
	}

	// At the end, the time was that of the source which had come furthest. The next events of the others would
	// be late for that. It goes back only if the last wake-ups are done, so that no window is open.
	at, _ := c.read(n)
	isDone := !n.Over && n.Quiet() && n.Kept.Keys == 0
	if c.Untimed || !isDone || at == 0 || at >= n.Clock {
		return
	}
	n.Clock = at
	n.Settled = min(n.Settled, at)
	n.Marks = nil
	n.Repaired = n.Seq // only then do the vnodes take an earlier time
}

// endsBefore returns when each log was caught up that an earlier run may have read to its end.
func endsBefore(rec *backend.Record) map[string]vnode.Millis {
	ends := map[string]vnode.Millis{}
	for i := range rec.Cuts {
		if cut := &rec.Cuts[i]; mayReopen(cut) {
			ends[cut.Source] = cut.CaughtUp
		}
	}
	return ends
}
