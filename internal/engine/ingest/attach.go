package ingest

import (
	"context"
	"errors"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
)

// openPushed takes the name of a source whose events the program pushes.
func (ss *Sources) openPushed(ctx context.Context, s *source) error {
	if err := protocol.CheckName(s.Source); err != nil {
		return err
	}
	if err := ss.reserveOnceLeft(ctx, s); err != nil {
		return err
	}
	result := make(chan error)
	asked := ss.process.Spawn(func() {
		select {
		case result <- ss.attach(s):
		case <-ctx.Done(): // a reader that does not read would keep every epoch from being sealed
			ss.dismiss(s, api.ErrClosed)
		}
	})
	if !asked {
		return ss.process.Err()
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// attach makes the source of a resumable producer part of the assignment.
func (ss *Sources) attach(s *source) error {
	cut, _ := ss.newest.Load().Rec.CutOf(s.Source)
	if !cut.Ended || cut.Log != "" { // if a log has ended under this name, the coordinator refuses
		if _, err := ss.requests.Do(ss.process.Context(), protocol.Request{Source: s.Source}); err != nil {
			ss.release(s)
			return err
		}
		cut, _ = ss.newest.Load().Rec.CutOf(s.Source)
	}
	s.pushed.begin(cut)
	s.ended.Store(cut.Ended)
	ss.replies.setOrigin(s.Source, s)
	ss.replies.setWriter(s, s.inlet == nil) // reads wait for the events of a writer
	err := ss.handOver(s)
	s.granted.Store(true)
	ss.followPushed() // a record that came before was not applied to it
	return err
}

// reserveOnceLeft reserves a source's name. If this instance is giving the source back, it waits until that is done.
func (ss *Sources) reserveOnceLeft(ctx context.Context, s *source) error {
	for retry := backoff.ForIO(); ; {
		if _, err := ss.reserve(s); err != errLeaving {
			return err
		}
		if err := retry.Wait(ctx); err != nil {
			return context.Cause(ctx)
		}
	}
}

// followPushed applies the newest record to the resumable producers. It fences one whose name was opened on another member since. If no member has
// its source, an earlier record left this member out, and the source is attached again.
func (ss *Sources) followPushed() {
	var over []*source
	ss.mu.Lock()
	k := ss.newest.Load() // read under the lock, since an older record may name another reader
	newest := func() *ledger.Record { return ss.newest.Load().Rec }
	for name, s := range ss.byName {
		if !s.granted.Load() {
			continue
		}
		reader, read := k.View.Assignment.Reader(name)
		switch cut, _ := k.Rec.CutOf(name); {
		case read && reader != ss.process.Self() || cut.Ended && !s.ended.Load() || s.pushed.passed(newest):
			over = append(over, s)
		case !read && k.Ours && !cut.Ended && !ss.reattaching[name]:
			ss.reattaching[name] = ss.process.Spawn(func() { ss.attachAgain(name) })
		}
	}
	ss.mu.Unlock()
	for _, s := range over {
		ss.dismiss(s, api.ErrFenced)
	}
}

// attachAgain asks the coordinator to assign the source of a resumable producer to this instance again. If the coordinator
// refuses, the next record triggers another request. ErrAttached is not reported as a problem: another member has the source,
// and the record that says so fences the producer.
func (ss *Sources) attachAgain(name string) {
	_, err := ss.requests.Do(ss.process.Context(), protocol.Request{Source: name})
	if err != nil && !errors.Is(err, protocol.ErrAttached) && ss.process.Context().Err() == nil {
		ss.process.Problems().Failed(api.ProblemSource, reopenSource+name, err)
	} else {
		ss.process.Problems().Fine(reopenSource + name)
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	delete(ss.reattaching, name)
}

// dismiss ends a resumable producer. The name is free before the producer's calls return the reason, so that the program can open it again
// at once.
func (ss *Sources) dismiss(s *source, why error) {
	s.dealer.do(func() { s.dealer.remove(s) })
	ss.release(s)
	ss.process.Problems().Fine(reopenSource + s.Source)
	s.pushed.fail(why)
}

// leave stops the source of a resumable producer whose events are sealed, and waits until a record lets any member open the name.
func (ss *Sources) leave(ctx context.Context, name string, from pushed) error {
	current := func() *source {
		ss.mu.Lock()
		defer ss.mu.Unlock()
		return ss.byName[name]
	}
	if s := current(); s != nil && s.pushed == from {
		ss.dismiss(s, api.ErrClosed)
	}
	return ss.process.Await(ctx, func() bool {
		return current() != nil || ss.newest.Load().View.ReaderOf(name) != ss.process.Sender()
	})
}
