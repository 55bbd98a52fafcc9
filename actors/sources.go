package actors

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
	"github.com/sheaf-go/sheaf/vnode"
)

// sources are those that this instance reads or offers to read, including resumable producers.
//
// An offer, a source that is read, and a source that is being given back exclude each other under one name, so one lock guards
// all of them.
type sources[K vnode.Key, E any] struct {
	target[K, E]
	newest   *newestRecord
	peers    *peers
	requests *pendingRequests
	replies  *replies

	mu          sync.Mutex // guards the fields below
	byName      map[string]*source[K, E]
	leaving     map[string]bool // sources that are being given back
	offers      map[string]*offer[E]
	reattaching map[string]bool        // resumable producers whose sources are being attached again
	ends        map[string]func(error) // called when the instance ends; by name of resumable producer
	closed      bool                   // takes no more sources
}

func newSources[K vnode.Key, E any](to target[K, E], newest *newestRecord, peers *peers, requests *pendingRequests, replies *replies) *sources[K, E] {
	return &sources[K, E]{
		target: to, newest: newest, peers: peers, requests: requests, replies: replies,
		byName: map[string]*source[K, E]{}, leaving: map[string]bool{}, offers: map[string]*offer[E]{}, reattaching: map[string]bool{},
		ends: map[string]func(error){},
	}
}

func (ss *sources[K, E]) close() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.closed = true
}

// shut makes every source take no more events.
func (ss *sources[K, E]) shut() {
	for _, s := range ss.all() {
		if s.pushed != nil {
			s.pushed.shut()
			continue
		}
		s.stopping.Store(true)
		s.inbox.poke()
	}
}

// fail ends the resumable producers with an error.
func (ss *sources[K, E]) fail(why error) {
	ss.mu.Lock()
	ends := maps.Clone(ss.ends)
	ss.mu.Unlock()
	for _, end := range ends {
		end(why)
	}
}

// learn passes a view of the newest record on to the sources.
func (ss *sources[K, E]) learn(view *vnode.View) { ss.tellAll(toSource{view: view}) }

// open passes an open attempt on to the sources, which send barriers.
func (ss *sources[K, E]) open(a vnode.Attempt) { ss.tellAll(toSource{attempt: a}) }

func (ss *sources[K, E]) tellAll(m toSource) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.byName {
		s.inbox.put(m)
	}
}

func (ss *sources[K, E]) all() []*source[K, E] {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return slices.SortedFunc(maps.Values(ss.byName), func(a, b *source[K, E]) int { return strings.Compare(a.name, b.name) })
}

// reserveOnceLeft reserves a source's name. If this instance is giving the source back, it waits until that is done.
func (ss *sources[K, E]) reserveOnceLeft(ctx context.Context, s *source[K, E]) error {
	for retry := backoff.ForIO(); ; {
		err := ss.reserve(s)
		if err != errLeaving {
			return err
		}
		if err := retry.Wait(ctx); err != nil {
			return context.Cause(ctx)
		}
	}
}

type leaving struct{}

func (leaving) Error() string { return "the source is being given back" }

// errLeaving is returned for a source that a record assigns to this instance and that this instance is giving back.
var errLeaving error = leaving{}

// reserve takes a source's name if it is free. From then on the source receives records.
func (ss *sources[K, E]) reserve(s *source[K, E]) error {
	if err := protocol.CheckName(s.name); err != nil {
		return err
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	switch {
	case ss.closed:
		return ErrClosed
	case ss.byName[s.name] != nil || ss.offers[s.name] != nil:
		return protocol.ErrAttached
	case ss.leaving[s.name]:
		return errLeaving
	}
	ss.byName[s.name] = s
	if s.pushed != nil {
		ss.ends[s.name] = s.pushed.fail
	}
	return nil
}

func (ss *sources[K, E]) newSource(reads protocol.SourceLog, from Source[E], pushed pushed) *source[K, E] {
	s := &source[K, E]{
		name: reads.Source, log: reads.Log, from: from, pushed: pushed, target: ss.target, batch: batchLen[E](ss.process.capacity),
		inbox: newInbox[toSource](), free: freeList[vnode.Batch[E]]{most: 2 * ss.process.capacity}, done: make(chan struct{}),
		buffers: make([]vnode.Run[E], ss.process.capacity), space: make([]uint64, 0, readLen), heard: time.Now(),
		inFlight: make([]atomic.Int64, ss.routing.destinationCount()),
		flights:  make([]atomic.Int32, ss.process.capacity),
		to:       ss.recipients(), checks: ss.keys.ID() == "string", credit: ss.limits.InFlight,
	}
	if n := uint64(ss.process.capacity); n&(n-1) == 0 {
		s.mask = n - 1
	}
	if pushed != nil {
		s.taken = make([]atomic.Uint64, ss.process.capacity)
	}
	return s
}

// release frees a source's name, unless another source has taken it since.
func (ss *sources[K, E]) release(s *source[K, E]) {
	ss.mu.Lock()
	ours := ss.byName[s.name] == s
	if ours {
		delete(ss.byName, s.name)
		if ss.process.ctx.Err() == nil { // otherwise Abort is about to call all of ss.ends
			delete(ss.ends, s.name)
		}
		ss.replies.setOrigin(s.name, nil) // under the lock: the next source of this name sets its own
	}
	ss.mu.Unlock()
	if ours {
		ss.process.tellNews()
	}
}

// returnUnreadSources detaches the sources that the record assigns to this instance but that this instance does not read: an
// attach may have been carried out after its caller had gone.
func (ss *sources[K, E]) returnUnreadSources(k *currentRecord) {
	a := k.view.Assignment
	for _, s := range a.Sources {
		if s.Owner == vnode.Unowned || a.Members[s.Owner] != ss.process.self {
			continue
		}
		ss.mu.Lock()
		read, leaves := ss.readsOrOffers(protocol.SourceLog{Source: s.Source, Log: s.Log}), ss.leaving[s.Source]
		if !read && !leaves {
			ss.leaving[s.Source] = true
		}
		ss.mu.Unlock()
		if !read && !leaves {
			ss.process.spawn(func() {
				ss.giveBack(s.Source)
				ss.mu.Lock()
				delete(ss.leaving, s.Source)
				ss.mu.Unlock()
				ss.process.tellNews() // an offer may wait for this
				if ss.process.ctx.Err() == nil {
					ss.returnUnreadSources(ss.newest.Load()) // an old report may have assigned the source here again
				}
			})
		}
	}
}

// giveBack gives up a source that a record assigns to this instance and that this instance does not read. It fails only if
// the instance ends.
func (ss *sources[K, E]) giveBack(source string) {
	_ = ss.requests.doAnew(ss.process.ctx, func(rec *backend.Record) error {
		_, err := ss.requests.do(ss.process.ctx, protocol.Request{Detach: source, From: ss.process.self, Version: rec.Assignment.Version})
		return err
	})
}

// followAssignedSources applies the newest record to the sources of this instance. It stops reading the sources that other
// members have now. It fences a resumable producer if its name was opened on another member since. If no member has the
// source of a resumable producer, an earlier record left this member out, and the source is attached again.
func (ss *sources[K, E]) followAssignedSources() {
	var again []string
	var over []*source[K, E]
	ss.mu.Lock()
	k := ss.newest.Load() // read under the lock, since an older record may name another reader
	for name, s := range ss.byName {
		reader, read := k.view.Assignment.Reader(name)
		cut, _ := k.rec.CutOf(name)
		pushed := s.pushed != nil && s.granted.Load()
		switch o := ss.offers[name]; {
		case pushed && (read && reader != ss.process.self || cut.Ended && !s.ended.Load() || s.pushed.passed(cut)):
			over = append(over, s)
		case ss.isReader(k, protocol.SourceLog{Source: name, Log: s.log}):
		case o != nil && o.cancel != nil:
			o.cancel()
		case pushed && k.ours && !cut.Ended && !ss.reattaching[name]:
			ss.reattaching[name] = true
			again = append(again, name)
		}
	}
	ss.mu.Unlock()
	for _, s := range over {
		ss.fence(s)
	}
	for _, name := range again {
		ss.process.spawn(func() { ss.attachAgain(name) })
	}
}

// isReader reports whether a record assigns a log, under its name, to this incarnation.
func (ss *sources[K, E]) isReader(k *currentRecord, what protocol.SourceLog) bool {
	a := k.view.Assignment
	return slices.ContainsFunc(a.Sources, func(s vnode.SourceOwner) bool {
		return protocol.SourceLog{Source: s.Source, Log: s.Log} == what && s.Owner != vnode.Unowned && a.Members[s.Owner] == ss.process.self
	})
}

// fence ends a resumable producer after its name was opened on another member. The name is free before the producer's calls
// return ErrFenced, so that the program can open it again at once.
func (ss *sources[K, E]) fence(s *source[K, E]) {
	ss.release(s)
	s.end()
	ss.process.problems.fine(reopenSource + s.name)
	s.pushed.fail(ErrFenced)
}

// attachAgain asks the coordinator to assign the source of a resumable producer to this instance again. If the coordinator
// refuses, the next record triggers another request. ErrAttached is not reported as a problem: another member has the source,
// and the record that says so fences the producer.
func (ss *sources[K, E]) attachAgain(name string) {
	_, err := ss.requests.do(ss.process.ctx, protocol.Request{Source: name})
	if err != nil && !errors.Is(err, protocol.ErrAttached) && ss.process.ctx.Err() == nil {
		ss.process.problems.failed(reopenSource+name, err)
	} else {
		ss.process.problems.fine(reopenSource + name)
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	delete(ss.reattaching, name)
}
