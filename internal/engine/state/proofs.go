package state

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
)

// The coordinator has the cheapest proof that a record is the newest, so other members ask it. Its
// answer rests on the store, and so holds even if it has been deposed. Without one, a member searches.
const (
	proofPatience = time.Second
	proofRest     = 5 * time.Second // for which a coordinator that gave no answer is not asked again
)

// Newest returns a durable record that was the newest at some time during the call (I23).
func (rs *Reads) Newest(ctx context.Context) (*backend.Record, error) {
	coordinator := rs.newest.Load().Rec.Coordinator.Instance
	rests := time.Now().UnixNano() < rs.unprovenUntil.Load()
	if rests || !rs.peers.Reaches(coordinator) {
		return rs.epochs.Search(ctx)
	}
	if rec := rs.provenBy(ctx, coordinator); rec != nil {
		return rec, nil
	}
	if ctx.Err() == nil {
		rs.unprovenUntil.Store(time.Now().Add(proofRest).UnixNano())
	}
	return rs.epochs.Search(ctx)
}

// provenBy asks another member once; nil if that has not helped.
func (rs *Reads) provenBy(ctx context.Context, instance string) *backend.Record {
	ctx, cancel := context.WithTimeout(ctx, proofPatience)
	defer cancel()
	ticket, answers := rs.finds.put()
	defer rs.finds.drop(ticket)
	rs.peers.Tell(instance, wire.Query{Ticket: ticket, Proof: true})
	select {
	case <-answers.Woken():
	case <-ctx.Done():
		return nil
	}

	// The record itself comes as each one does.
	seq := answers.Take(nil)[0].Proven
	if seq == 0 || rs.process.Await(ctx, func() bool { return rs.newest.Load().Rec.Seq >= seq }) != nil {
		return nil
	}
	return rs.newest.Load().Rec
}

// proveFor answers the query of another member, apart from the connection's goroutine.
func (rs *Reads) proveFor(peer string, q wire.Query) {
	rs.process.Background(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, proofPatience)
		defer cancel()
		x := wire.Answer{Ticket: q.Ticket, Last: true}
		rec, err := rs.epochs.Search(ctx)
		if err == nil && rec.Writer != rs.process.Self() && rec.Seq > rs.newest.Load().Rec.Seq {
			rs.peers.Tell(peer, rec) // a tool's, which nobody may have published yet
		}
		if err == nil {
			x.Proven = rec.Seq
		}
		rs.peers.Tell(peer, x)
	})
}
