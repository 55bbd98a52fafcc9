package ingest

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// OpenResumable opens a resumable producer at its sealed position.
func (ss *Sources[K, E]) OpenResumable(ctx context.Context, name string) (r *Resumable[E], err error) {
	r = newResumable(name, ss.target, func(ctx context.Context, to uint64) error { return ss.sealCut(ctx, name, to) })
	r.leave = func(ctx context.Context) error { return ss.leave(ctx, name, r) }
	if r.source, err = ss.attach(ctx, protocol.SourceLog{Source: name}, r, r); err != nil {
		return nil, err
	}
	if err := ss.process.Err(); err != nil {
		r.fail(err)
	}
	return r, nil
}

// attach attaches a source. If a program pushes the events, pushed is the same value as from; otherwise it is nil.
func (ss *Sources[K, E]) attach(ctx context.Context, reads protocol.SourceLog, from api.Source[E], pushed pushed) (<-chan struct{}, error) {
	s := newSource(ss.target, reads, newUserLog(reads.Source, from, ss.process.Problems()), pushed)
	if err := ss.reserveOnceLeft(ctx, s); err != nil {
		return nil, err
	}
	result := make(chan error)
	if !ss.process.Spawn(func() { ss.runSource(ctx, s, result) }) {
		return nil, ss.process.Err()
	}
	select {
	case err := <-result:
		return s.done, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// runSource makes a source part of the assignment and runs it. If the caller has given up by then, the source is given back:
// a reader that does not read would keep every epoch from being sealed.
func (ss *Sources[K, E]) runSource(caller context.Context, s *source[K, E], result chan<- error) {
	defer ss.release(s)
	over := ss.endedBefore(s)
	var err error
	if !over {
		_, err = ss.requests.Do(ss.process.Context(), protocol.Request{Source: s.name, Log: s.log, From: ss.process.Self()})
		over = err != nil || ss.endedBefore(s) // a record received meanwhile may say so
	}
	if over {
		ss.release(s) // before the caller continues, which may use the name again
		tellCaller(caller, result, err)
		return
	}
	ctx, cancel := context.WithCancel(ss.process.Context())
	defer cancel()
	s.end = cancel
	ss.beginSource(s, ss.newest.Load().View)
	s.granted.Store(true)
	ss.FollowAssignedSources() // a record that came before the source was granted was not applied to it
	if !tellCaller(caller, result, nil) {
		s.granted.Store(false) // a record without a reader is no reason to attach it again
		ss.giveBack(protocol.Request{Detach: s.name})
		return
	}
	ended := s.run(ctx)
	ss.release(s)
	if ended {
		close(s.done) // the name is free by now, so the caller can use it again
	} else if ss.process.Context().Err() == nil {
		ss.ReturnUnreadSources(ss.newest.Load()) // it was fenced, and a record may still name this instance as the reader
	}
}

// beginSource makes a source continue from its sealed position. If an attempt is open, it may wait for the cut of this
// source, which did not run when the attempt was opened; so the source is notified now.
func (ss *Sources[K, E]) beginSource(s *source[K, E], view *vnode.View) {
	s.rules, s.view = protocol.NewSourceRules(s.name, ss.process.Sender(), view), view
	s.begin(view.Cuts[s.name], false)
	s.process.Timeline().Note(time.Time{}, api.StepAttach, "source %s goes on behind %d", s.name, view.Cuts[s.name])
	ss.replies.setOrigin(s.name, s)
	if a := ss.newest.Attempt(); a != nil {
		s.inbox.Put(toSource{attempt: *a})
	}
}

// endedBefore reports whether the end of a source is sealed, and if so ends the source. If another log ended under this name,
// it returns false: the coordinator is asked then, and refuses.
func (ss *Sources[K, E]) endedBefore(s *source[K, E]) bool {
	cut, known := ss.newest.Load().Rec.CutOf(s.name)
	if !known || !cut.Ended || cut.Log != s.log {
		return false
	}
	s.begin(cut.At, true)
	close(s.done)
	return true
}

// tellCaller passes the result to the caller; false if the caller has given up.
func tellCaller(caller context.Context, result chan<- error, err error) bool {
	select {
	case result <- err:
		return true
	case <-caller.Done():
		return false
	}
}

// leave stops the source of a resumable producer whose events are sealed, and waits until a record lets any member open the name.
func (ss *Sources[K, E]) leave(ctx context.Context, name string, from pushed) error {
	current := func() *source[K, E] {
		ss.mu.Lock()
		defer ss.mu.Unlock()
		return ss.byName[name]
	}
	if s := current(); s != nil && s.pushed == from {
		ss.dismiss(s, api.ErrClosed)
	}
	return ss.process.Await(ctx, func() bool {
		return current() != nil || !ss.isReader(ss.newest.Load(), protocol.SourceLog{Source: name})
	})
}
