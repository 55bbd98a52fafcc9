package instance

import (
	"context"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/state"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/level"
	"github.com/sheaf-go/sheaf/vnode"
)

// publisher passes each new record, and each open attempt, on to every part of the instance.
type publisher struct{ *parts }

// Publish makes a durable record the newest known one, and passes it on to every part of the instance.
func (p publisher) Publish(rec *backend.Record, sealed bool) {
	p.reportOldReaders(rec) // first, since other parts encode as soon as they know a record
	old, known := p.local.Newest.Learn(rec)
	p.state.Epochs.Keep(rec)
	if p.local.Process.JournalWriter() != nil {
		p.local.Process.JournalWriter().Learn(rec, p.ingest.Replies.DeliverHere)
	}

	reassigned := old == nil || old.View.Assignment.Version != known.View.Assignment.Version
	if reassigned {
		p.cluster.Peers.DialNewMembers(old, known) // before messages are sent to the new members
		p.cluster.Routing.Follow(known.View)
		if old != nil {
			p.ingest.Producers.Rerouted(old.View.Assignment, known.View.Assignment)
			p.forgetMoved(old, known)
		}
		p.cluster.Peers.ReleaseDeparted(old, known)
	}
	if reassigned || old.View.LastGeneration != known.View.LastGeneration {
		p.cluster.Peers.Know(known.View)
	}

	newCoordinator := old == nil || old.Rec.Coordinator != rec.Coordinator
	if p.cluster.Peers.Clustered() && newCoordinator {
		p.cluster.Coordinator.PointTo(rec.Coordinator.Instance)
	}
	if self := p.local.Process.Self(); rec.Writer != self {
		p.cluster.Coordinator.TellLocal(rec) // the local coordinator may have been replaced, or a tool has written
		if rec.Writer != rec.Coordinator && rec.Coordinator != self && known.Ours {
			p.cluster.Peers.Tell(rec.Coordinator.Instance, rec) // this member may be the first to find it
		}
	}

	p.logLevel(old, known)
	p.cluster.Elastic.ReportVersion(known)
	p.cluster.ReportReversible(known.Rec)
	p.cluster.Elastic.Remember(old, rec)

	p.state.Restorer.RestoreGained(old, known)
	if sealed {
		p.local.SealWaiters.Sealed() // before any vnode answers
	}
	p.local.Rests.Publish(known)
	p.ingest.Sources.Learn(old, known)
	if sealed {
		p.sealed(rec)
	}

	p.state.Collector.Poke()
	p.eraser.Learn(rec)
	p.ingest.Producers.FenceOld(known.View)
	p.local.Process.TellNews()
}

// reportOldReaders lets the program's own codecs write what release v0.4.0 reads, for as long as the
// level lets that release run.
func (p publisher) reportOldReaders(rec *backend.Record) {
	switch {
	case level.Of(rec) >= layout.MessageBytesFormat:
		p.oldReaders.Gone()
	case rec.Term > 0: // a new store gets its level with its first term
		p.oldReaders.Expect()
	}
}

// logLevel logs the record from which there is no way back to an older release.
func (p publisher) logLevel(old, known *local.Known) {
	if old != nil && old.Rec.Term > 0 && level.Of(known.Rec) > max(level.Of(old.Rec), layout.Level6) {
		p.local.Process.Log().Info("the level of the store has risen: older releases of Sheaf are refused",
			zap.Int("to", level.Of(known.Rec)), zap.Uint64("record", known.Rec.Seq))
	}
}

// forgetMoved drops the problems with vnodes that another instance has now.
func (p publisher) forgetMoved(old, known *local.Known) {
	for _, v := range old.Owned {
		if !known.Owns(v) {
			p.local.Process.Problems().Forget(runVnode(v))
		}
	}
}

// sealed updates the instance after a record that seals an epoch.
func (p publisher) sealed(rec *backend.Record) {
	p.leading.Sealed()
	p.local.Process.Problems().Forget(local.PutSegment) // the epoch has done without it
	p.local.Watch.Stands(rec.Attempt)
	p.cluster.Plans.Stir()
	if p.cluster.Changes.Changed() > 0 && rec.Coordinator != p.local.Process.Self() {
		p.cluster.Coordinator.Tell(wire.Want{}) // it ignores that while an attempt is open
	}
}

// Opened passes an open attempt on to the checkpointer, and to the sources, which send barriers.
// Without sources the checkpointer lets a few vnodes capture at a time. It may be called again for the same attempt.
func (p publisher) Opened(a vnode.Attempt) {
	known := p.local.Newest.Load()
	if p.local.Newest.Opened(a) {
		p.local.Watch.Begin(a, len(known.Owned))
	}

	p.local.System.TellCheckpointer(&vnode.OpenAttempt{Attempt: a, View: known.View})
	if len(known.View.Sources) == 0 {
		return
	}

	if p.cluster.Elastic.Leaves() && p.cluster.Plans.CarriedOutBy(a) {
		p.ingest.Sources.Shut() // if no other member reads them, vnodes would have to take back what follows the cut
	}
	p.ingest.Pacer.Open(a, known.View, p.state.Reaches.Rests(a, known.View))
	p.ingest.Sources.Open(a)
}

// Repeat sends messages again that may have been lost.
func (p publisher) Repeat() {
	if p.cluster.Changes.Changed() > 0 || p.local.Newest.Orphaned() {
		p.cluster.Coordinator.Tell(wire.Want{})
	}
	if writer := p.local.Process.JournalWriter(); writer != nil {
		p.tendJournal(writer)
	}
	p.cluster.Repeat()
	p.eraser.Poll()
	p.local.Paces.Expire()
	p.local.Drops.Expire()
	p.ingest.Producers.Repeat()
	p.local.System.TellCheckpointer(state.Remind{})
}

// Search looks for the newest record. A client gets it later, as a message.
func (p publisher) Search(ctx context.Context) (*backend.Record, error) {
	if p.local.Process.Client() {
		p.cluster.Peers.AskForRecord()
		return nil, nil
	}
	return p.state.Epochs.Search(ctx)
}

// Glance looks whether a record follows the known one.
func (p publisher) Glance(ctx context.Context) (*backend.Record, error) {
	return p.state.Epochs.Glance(ctx)
}

// Amend brings this instance's report up to date.
func (p publisher) Amend(report *protocol.MemberReport) {
	p.cluster.Amend(report)
	if known := p.local.Newest.Load(); known != nil {
		report.Repaired = known.Rec.Repaired
	}
	report.Offers = p.ingest.Sources.Offered()
	report.Quiet, report.Passing = p.ingest.Sources.Quiet()
	report.Misreads = p.leading.Misreads()
}
