package ingest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/vnode"
)

// Sources are those that this instance reads or offers to read, including resumable producers.
//
// An offer, a source that is read, and a source that is being given back exclude each other under one name, so one lock guards
// all of them.
type Sources[K vnode.Key, E any] struct {
	target[K, E]

	mu          sync.Mutex // guards the fields below
	byName      map[string]*source[K, E]
	leaving     map[string]bool // sources that are being given back
	offers      map[string]*offer[E]
	reattaching map[string]bool        // resumable producers whose sources are being attached again
	ends        map[string]func(error) // called when the instance ends; by name of resumable producer
	closed      bool                   // takes no more sources
}

func newSources[K vnode.Key, E any](to target[K, E]) *Sources[K, E] {
	return &Sources[K, E]{
		target: to,
		byName: map[string]*source[K, E]{}, leaving: map[string]bool{}, offers: map[string]*offer[E]{}, reattaching: map[string]bool{},
		ends: map[string]func(error){},
	}
}

// RefuseNew makes Offer and OpenResumable fail from now on.
func (ss *Sources[K, E]) RefuseNew() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.closed = true
}

// Shut makes every source take no more events.
func (ss *Sources[K, E]) Shut() {
	for _, s := range ss.all() {
		if s.pushed != nil {
			s.pushed.shut()
			continue
		}
		s.stopping.Store(true)
		s.inbox.Poke()
	}
}

// Fail ends the resumable producers with an error.
func (ss *Sources[K, E]) Fail(why error) {
	ss.mu.Lock()
	ends := maps.Clone(ss.ends)
	ss.mu.Unlock()
	for _, end := range ends {
		end(why)
	}
}

// Learn passes a view of the newest record on to the sources.
func (ss *Sources[K, E]) Learn(view *vnode.View) { ss.tellAll(toSource{view: view}) }

// Open passes an open attempt on to the sources, which send barriers.
func (ss *Sources[K, E]) Open(a vnode.Attempt) { ss.tellAll(toSource{attempt: a}) }

func (ss *Sources[K, E]) tellAll(m toSource) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.byName {
		s.inbox.Put(m)
	}
}

func (ss *Sources[K, E]) all() []*source[K, E] {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return slices.SortedFunc(maps.Values(ss.byName), func(a, b *source[K, E]) int { return strings.Compare(a.name, b.name) })
}

// Describe adds the positions of the sources to a status, and the limits that make them wait.
func (ss *Sources[K, E]) Describe(st *api.Status) {
	for _, s := range ss.all() {
		s.describe(st)
	}
}

// reserveOnceLeft reserves a source's name. If this instance is giving the source back, it waits until that is done.
func (ss *Sources[K, E]) reserveOnceLeft(ctx context.Context, s *source[K, E]) error {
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

// errLeaving is returned for a source that a record assigns to this instance and that this instance is giving back.
var errLeaving = errors.New("the source is being given back")

// reserve takes a source's name if it is free. From then on the source receives records.
func (ss *Sources[K, E]) reserve(s *source[K, E]) error {
	if err := protocol.CheckName(s.name); err != nil {
		return err
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	switch {
	case ss.closed:
		return api.ErrClosed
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

// release frees a source's name, unless another source has taken it since.
func (ss *Sources[K, E]) release(s *source[K, E]) {
	ss.mu.Lock()
	ours := ss.byName[s.name] == s
	if ours {
		delete(ss.byName, s.name)
		if ss.process.Context().Err() == nil { // otherwise Abort is about to call all of ss.ends
			delete(ss.ends, s.name)
		}
		ss.replies.setOrigin(s.name, nil) // under the lock: the next source of this name sets its own
	}
	ss.mu.Unlock()
	if ours {
		ss.process.TellNews()
	}
}

// ReturnUnreadSources detaches the sources that the record assigns to this instance but that this instance does not read: an
// attach may have been carried out after its caller had gone.
func (ss *Sources[K, E]) ReturnUnreadSources(k *local.Known) {
	a := k.View.Assignment
	for _, s := range a.Sources {
		if s.Owner == vnode.Unowned || a.Members[s.Owner] != ss.process.Self() {
			continue
		}
		ss.mu.Lock()
		read, leaves := ss.readsOrOffers(protocol.SourceLog{Source: s.Source, Log: s.Log}), ss.leaving[s.Source]
		if !read && !leaves {
			ss.leaving[s.Source] = true
		}
		ss.mu.Unlock()
		if !read && !leaves {
			ss.process.Spawn(func() {
				ss.giveBack(protocol.Request{Detach: s.Source})
				ss.mu.Lock()
				delete(ss.leaving, s.Source)
				ss.mu.Unlock()
				ss.process.TellNews() // an offer may wait for this
				if ss.process.Context().Err() == nil {
					ss.ReturnUnreadSources(ss.newest.Load()) // an old report may have assigned the source here again
				}
			})
		}
	}
}

// giveBack gives up a source that a record assigns to this instance and that this instance does not read. It fails only if
// the instance ends.
func (ss *Sources[K, E]) giveBack(r protocol.Request) {
	_ = ss.requests.DoAnew(ss.process.Context(), func(rec *backend.Record) error {
		r.Version = rec.Assignment.Version
		_, err := ss.requests.Do(ss.process.Context(), r)
		return err
	})
}

// FollowAssignedSources applies the newest record to the sources of this instance. It stops reading the sources that other
// members have now. It fences a resumable producer if its name was opened on another member since. If no member has the
// source of a resumable producer, an earlier record left this member out, and the source is attached again.
func (ss *Sources[K, E]) FollowAssignedSources() {
	var again []string
	var over []*source[K, E]
	ss.mu.Lock()
	k := ss.newest.Load() // read under the lock, since an older record may name another reader
	for name, s := range ss.byName {
		reader, read := k.View.Assignment.Reader(name)
		cut, _ := k.Rec.CutOf(name)
		pushed := s.pushed != nil && s.granted.Load()
		switch o := ss.offers[name]; {
		case pushed && (read && reader != ss.process.Self() || cut.Ended && !s.ended.Load() || s.pushed.passed(cut)):
			over = append(over, s)
		case ss.isReader(k, protocol.SourceLog{Source: name, Log: s.log}) && cut.At >= s.sealed.Load():
		case o != nil && o.cancel != nil:
			o.cancel()
		case pushed && k.Ours && !cut.Ended && !ss.reattaching[name]:
			ss.reattaching[name] = true
			again = append(again, name)
		}
	}
	ss.mu.Unlock()
	for _, s := range over {
		ss.dismiss(s, api.ErrFenced)
	}
	for _, name := range again {
		ss.process.Spawn(func() { ss.attachAgain(name) })
	}
}

// isReader reports whether a record assigns a log, under its name, to this incarnation.
func (ss *Sources[K, E]) isReader(k *local.Known, what protocol.SourceLog) bool {
	a := k.View.Assignment
	return slices.ContainsFunc(a.Sources, func(s vnode.SourceOwner) bool {
		return protocol.SourceLog{Source: s.Source, Log: s.Log} == what && s.Owner != vnode.Unowned && a.Members[s.Owner] == ss.process.Self()
	})
}

// dismiss ends a resumable producer. The name is free before the producer's calls return the reason, so that the program can open it again
// at once.
func (ss *Sources[K, E]) dismiss(s *source[K, E], why error) {
	ss.release(s)
	s.end()
	ss.process.Problems().Fine(reopenSource + s.name)
	s.pushed.fail(why)
}

// attachAgain asks the coordinator to assign the source of a resumable producer to this instance again. If the coordinator
// refuses, the next record triggers another request. ErrAttached is not reported as a problem: another member has the source,
// and the record that says so fences the producer.
func (ss *Sources[K, E]) attachAgain(name string) {
	_, err := ss.requests.Do(ss.process.Context(), protocol.Request{Source: name})
	if err != nil && !errors.Is(err, protocol.ErrAttached) && ss.process.Context().Err() == nil {
		ss.process.Problems().Failed(reopenSource+name, err)
	} else {
		ss.process.Problems().Fine(reopenSource + name)
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	delete(ss.reattaching, name)
}
