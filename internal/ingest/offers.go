package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/internal/cluster"
	"github.com/sheaf-go/sheaf/internal/local"
)

// A member offers to read a source, and the assignment names the member that reads it. An offer stands until the source ends;
// meanwhile its member may begin and stop reading several times.

// offer is a source that this member can read.
type offer[E any] struct {
	protocol.SourceLog
	from   *userLog[E]
	done   chan struct{} // closed when the end of the source is sealed
	sealed uint64        // highest cut that serveOffer has seen
	cancel func()        // stops the current reading; guarded by the mutex of [Sources]
}

var errForgotten = errors.New("the store has forgotten this source, so it is not read any more: attach it again to count it from its beginning, " +
	"or restart without it")

// forgotten returns an error if the store has forgotten the source since the offer was made. Its events would count again.
func (o *offer[E]) forgotten(k *local.Known) error {
	cut, _ := k.Rec.CutOf(o.Source)
	if cut.At < o.sealed {
		return errForgotten
	}
	if cut.Log == o.Log {
		o.sealed = cut.At
	}
	return nil
}

// Offered lists the offers of this instance by name.
func (ss *Sources[K, E]) Offered() []protocol.SourceLog {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	var out []protocol.SourceLog
	for _, name := range slices.Sorted(maps.Keys(ss.offers)) {
		out = append(out, ss.offers[name].SourceLog)
	}
	return out
}

// Offer offers a source and returns once a record names the source. Nothing is read before, so an offer that is refused
// leaves no events behind.
func (ss *Sources[K, E]) Offer(ctx context.Context, reads protocol.SourceLog, from api.Source[E]) (<-chan struct{}, error) {
	if err := protocol.CheckName(reads.Source); err != nil {
		return nil, err
	}
	o := &offer[E]{SourceLog: reads, from: newUserLog(reads.Source, from, ss.process.Problems()), done: make(chan struct{})}
	if err := ss.putOffer(o); err != nil {
		return nil, err
	}
	ss.system.TellFollower(cluster.Look{})
	if err := ss.awaitOffer(ctx, o); err != nil {
		ss.withdraw(o)
		ss.ReturnUnreadSources(ss.newest.Load()) // a record that came meanwhile may make this member the reader
		return nil, err
	}
	if !ss.process.Spawn(func() { ss.serveOffer(o) }) {
		return nil, ss.process.Err()
	}
	return o.done, nil
}

// awaitOffer returns once a record names the source of an offer, or returns why none will.
func (ss *Sources[K, E]) awaitOffer(ctx context.Context, o *offer[E]) error {
	var refused error
	err := ss.process.Await(ctx, func() bool {
		k := ss.newest.Load()
		refused = protocol.RefuseLog(k.Rec, o.SourceLog, ss.process.Self().Instance)
		most := ss.peers.MaxSources(k.Rec.Coordinator.Instance)
		if _, known := protocol.LogOf(k.Rec, o.Source); !known && protocol.SourceNames(k.Rec, o.Source) > most {
			refused = fmt.Errorf("%w: %d sources: raise Config.Names on all members", protocol.ErrNames, most)
		}
		return refused != nil || k.View.HasSource(o.Source) || k.Ended(o.Source)
	})
	return errors.Join(err, refused)
}

func (ss *Sources[K, E]) putOffer(o *offer[E]) error {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	switch {
	case ss.closed:
		return api.ErrClosed
	case ss.offers[o.Source] != nil || ss.byName[o.Source] != nil:
		return protocol.ErrAttached
	}
	ss.offers[o.Source] = o
	return nil
}

// withdraw ends an offer.
func (ss *Sources[K, E]) withdraw(o *offer[E]) {
	ss.mu.Lock()
	delete(ss.offers, o.Source)
	ss.mu.Unlock()
	ss.system.TellFollower(cluster.Look{}) // the coordinator must know this before the source is given back
	ss.process.TellNews()
}

// serveOffer reads a source whenever a record assigns it to this instance, until its end is sealed. While this member was
// left out, another log may have taken the name: this is a problem of the instance, and nothing is read while it lasts.
func (ss *Sources[K, E]) serveOffer(o *offer[E]) {
	taken := false // another log has the name
	for ss.process.Context().Err() == nil {
		var otherLog error
		var ended bool
		err := ss.process.Await(ss.process.Context(), func() bool {
			k := ss.newest.Load()
			otherLog, ended = protocol.RefuseLog(k.Rec, o.SourceLog, ss.process.Self().Instance), k.Ended(o.Source)
			otherLog = cmp.Or(otherLog, o.forgotten(k))
			return taken != (otherLog != nil) || !taken && (ended || ss.isReader(k, o.SourceLog) && !ss.isLeaving(o.Source))
		})
		switch {
		case err != nil:
			return
		case otherLog == errForgotten:
			ss.withdraw(o)
			ss.ReturnUnreadSources(ss.newest.Load())
			ss.process.Problems().Failed(reopenSource+o.Source, otherLog)
			return
		case otherLog != nil:
			taken = true
			ss.process.Problems().Failed(reopenSource+o.Source, otherLog)
		case taken:
			taken = false
			ss.process.Problems().Fine(reopenSource + o.Source)
		case ended:
			ss.withdraw(o)
			close(o.done)
			return
		default:
			ss.readFor(o)
		}
	}
}

// readFor reads a source until a record assigns it to another member, or it ends.
func (ss *Sources[K, E]) readFor(o *offer[E]) {
	s := newSource(ss.target, o.SourceLog, o.from, nil)
	ctx, cancel := context.WithCancel(ss.process.Context())
	defer cancel()
	ss.mu.Lock()
	ss.byName[s.name], o.cancel = s, cancel
	ss.mu.Unlock()
	defer ss.release(s)
	k := ss.newest.Load()
	if !ss.isReader(k, o.SourceLog) || o.forgotten(k) != nil {
		return
	}
	ss.beginSource(s, k.View)
	s.run(ctx)
	o.sealed = max(o.sealed, s.sealed.Load())
	if s.debt.overdue {
		ss.process.Timeline().Note(s.debt.since, api.StepReplay, "source %s cannot read its unsealed events again: epochs go on without them", s.name)
		ss.giveBack(protocol.Request{Detach: s.name, Drop: true}) // the offer stands, so the source comes back at its cut
	}
	if ss.process.Err() == nil {
		ss.process.Problems().Forget(reopenSource + s.name) // another member reads it now
	}
}

// isLeaving reports whether this instance is giving a source back. Events that it read meanwhile would be left behind.
func (ss *Sources[K, E]) isLeaving(source string) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return ss.leaving[source]
}

// readsOrOffers reports whether this instance reads or offers a log under its name. The caller holds the mutex.
func (ss *Sources[K, E]) readsOrOffers(what protocol.SourceLog) bool {
	s, o := ss.byName[what.Source], ss.offers[what.Source]
	return s != nil && s.log == what.Log || o != nil && o.Log == what.Log
}
