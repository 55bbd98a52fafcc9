package actors

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/vnode"
)

// remoteQuery asks the instance that owns a vnode for the state of a key, or of all keys.
type remoteQuery struct {
	Ticket uint64
	Vnode  vnode.ID
	Key    []byte
	All    bool
	// Tip is the newest sealed slice that the asking instance knows, and Written are its events. The answer must include both.
	Tip     vnode.SliceID
	Written []vnode.Written `cbor:",omitempty"`
}

// remoteAnswer answers a remoteQuery, in several parts if it is long.
type remoteAnswer struct {
	Ticket uint64
	Lost   bool // the vnode has no activation here now
	Found  bool
	Data   []byte
	Part   int // number of this part, from 0
	Last   bool
	Err    string

	// The instance that answers, and the assignment and epoch that it knows.
	Version     uint64
	Incarnation uuid.UUID
	Epoch       vnode.Epoch
	AppVersion  int // version of the app that encoded the states
}

// partSize is the approximate size of one part of a scan, in bytes.
const partSize = 256 << 10

// remoteReads holds the queries to vnodes of other instances that wait for answers.
type remoteReads struct {
	tickets atomic.Uint64
	mu      sync.Mutex // guards open
	open    map[uint64]*inbox[remoteAnswer]
}

func (f *remoteReads) put() (uint64, *inbox[remoteAnswer]) {
	ticket, answers := f.tickets.Add(1), newInbox[remoteAnswer]()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open == nil {
		f.open = map[uint64]*inbox[remoteAnswer]{}
	}
	f.open[ticket] = answers
	return ticket, answers
}

func (f *remoteReads) drop(ticket uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.open, ticket)
}

// found passes an answer on to its query, and drops it if that no longer waits.
func (f *remoteReads) found(x remoteAnswer) {
	f.mu.Lock()
	answers := f.open[x.Ticket]
	f.mu.Unlock()
	if answers != nil {
		answers.put(x)
	}
}

// found passes an answer of another instance on to its query.
func (rs *reads[K, S]) found(x remoteAnswer) { rs.finds.found(x) }

// getRemote asks the owner of a vnode for the state of a key. The owner may have another version of the app: the codec that is
// returned reads its states.
func (rs *reads[K, S]) getRemote(ctx context.Context, v vnode.ID, key []byte) (encoded []byte, found bool, codec vnode.Codec[S], err error) {
	version := rs.states.version
	err = rs.askRemote(ctx, remoteQuery{Vnode: v, Key: key}, func(x remoteAnswer) { encoded, found, version = x.join(encoded), x.Found, x.AppVersion })
	if err == nil {
		codec, err = rs.states.of(version)
	}
	return encoded, found, codec, err
}

// scanRemote asks the owner of a vnode for the states of all its keys, as entries for the codec that is returned.
func (rs *reads[K, S]) scanRemote(ctx context.Context, v vnode.ID) (delta []byte, codec vnode.Codec[S], err error) {
	version := rs.states.version
	err = rs.askRemote(ctx, remoteQuery{Vnode: v, All: true}, func(x remoteAnswer) { delta, version = x.join(delta), x.AppVersion })
	if err == nil {
		codec, err = rs.states.of(version)
	}
	return delta, codec, err
}

// join appends this part to the parts before it. The first part begins anew, since an answer may have broken off.
func (x *remoteAnswer) join(before []byte) []byte {
	if x.Part == 0 {
		return x.Data
	}
	return append(before, x.Data...)
}

type here struct{}

func (here) Error() string { return "the vnode has come to this instance" }

var errHere error = here{}

// findTime is how long a query waits for the next part of its answer before it is sent again. The time doubles with each silence, up to
// mostFindTime: a long answer takes its time.
const (
	findTime     = time.Second
	mostFindTime = time.Minute
)

// askRemote asks the current owner of a vnode until it has answered in full. An answer counts only if its assignment is not
// older than the one known here, since a former owner may answer late.
func (rs *reads[K, S]) askRemote(ctx context.Context, q remoteQuery, take func(remoteAnswer)) error {
	retry, patience := newAskAgain(), findTime
	for {
		err := rs.askRemoteOnce(ctx, q, patience, take)
		switch {
		case err == errSilent:
			patience = min(2*patience, mostFindTime)
		case err != errLost:
			return err
		}
		if rs.newest.Load().owns(q.Vnode) {
			return errHere
		}
		if err := retry.Wait(ctx); err != nil {
			return rs.unanswered(ctx, q.Vnode)
		}
	}
}

type silent struct{}

func (silent) Error() string { return "no answer" }

var errSilent error = silent{}

// unanswered is the error of a query whose context has ended.
func (rs *reads[K, S]) unanswered(ctx context.Context, v vnode.ID) error {
	if owner, owned := rs.newest.Load().view.Assignment.Owner(v); owned {
		return fmt.Errorf("instance %s has not answered for vnode %d: %w", owner.Instance, v, context.Cause(ctx))
	}
	return fmt.Errorf("vnode %d has no owner: %w", v, context.Cause(ctx))
}

// askRemoteOnce asks once. The error is errLost if the vnode could not answer, or if the query or its answer may be lost, since the vnode
// has another owner or a member was connected again.
func (rs *reads[K, S]) askRemoteOnce(ctx context.Context, q remoteQuery, patience time.Duration, take func(remoteAnswer)) error {
	pid, connects := rs.routing.route().pids[q.Vnode], rs.peers.connects.Load()
	if pid == nil || pid.Address == rs.process.self.Instance {
		return errLost // v has no owner, or has moved to this instance
	}
	ticket, answers := rs.finds.put()
	defer rs.finds.drop(ticket)
	q.Ticket, q.Tip, q.Written = ticket, rs.newest.Load().view.Tips[q.Vnode], rs.replies.written(q.Vnode)
	rs.system.Root.Send(pid, q)
	silence := time.NewTimer(patience)
	defer silence.Stop()
	for next := 0; ; {
		news := rs.process.nextNews()
		if rs.routing.route().pids[q.Vnode] != pid || rs.peers.connects.Load() != connects {
			return errLost
		}
		select {
		case <-answers.wake:
			silence.Reset(patience)
		case <-news:
		case <-silence.C:
			return errSilent
		case <-ctx.Done():
			return rs.unanswered(ctx, q.Vnode)
		case <-rs.process.ctx.Done():
			return rs.process.Err()
		}
		for _, x := range answers.take(nil) {
			switch {
			case x.Lost || x.Part != next || x.Version < rs.newest.Load().view.Assignment.Version:
				return errLost
			case x.Err != "":
				return errors.New(x.Err)
			}
			next++
			if take(x); x.Last {
				return nil
			}
		}
	}
}

// askedBy answers a query of another instance, in the vnode's turn. The connection's goroutine calls it, so only short queries run
// in that.
func (rs *reads[K, S]) askedBy(peer string, q remoteQuery) {
	if int(q.Vnode) >= len(rs.vnodes) {
		return
	}
	to, root := remotePID(peer), rs.system.Root
	if !rs.process.asleep.current() {
		root.Send(to, remoteAnswer{Ticket: q.Ticket, Lost: true})
		return
	}
	x := &vnode.Query[K, S]{
		Tip: q.Tip, Written: q.Written,
		Run:  func(s *vnode.Slice[K, S], w *vnode.View) { rs.answer(to, q, s, w) },
		Lost: func() { root.Send(to, remoteAnswer{Ticket: q.Ticket, Lost: true}) },
	}
	if !q.All {
		rs.vnodes[q.Vnode].Ask(x)
		return
	}
	rs.process.spawn(func() { rs.vnodes[q.Vnode].Ask(x) })
}

// answer sends what another instance has asked for.
func (rs *reads[K, S]) answer(to *actor.PID, q remoteQuery, s *vnode.Slice[K, S], w *vnode.View) {
	x := remoteAnswer{
		Ticket: q.Ticket, Version: w.Assignment.Version, Incarnation: rs.process.self.Incarnation, Epoch: w.Epoch,
		AppVersion: rs.states.version, Found: true, Last: true,
	}
	err := guarded(func() (err error) {
		if q.All {
			x.Data, err = rs.copyOf(s)
			return err
		}
		k, err := rs.keys.Decode(q.Key)
		if err == nil {
			x.Data, x.Found, err = rs.encodeState(s, rs.keys.Hash(k), k)
		}
		return err
	})
	if err != nil {
		x.Err, x.Data = err.Error(), nil
	}
	for ; len(x.Data) > partSize; x.Part++ {
		part := x
		part.Data, part.Last = x.Data[:partSize], false
		rs.system.Root.Send(to, part)
		x.Data = x.Data[partSize:]
	}
	rs.system.Root.Send(to, x)
}
