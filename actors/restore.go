package actors

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
	"github.com/sheaf-go/sheaf/vnode"
)

// restorer gives the vnodes of this instance their slices.
type restorer[K vnode.Key, S any] struct {
	process     *process
	newest      *newestRecord
	system      *localActors
	elastic     *elastic
	link        *coordinatorLink
	meters      *meters
	ledger      *backend.Ledger // nil for a client
	store       backend.Objects
	asked       func() backend.Requests // returns the requests made to the store so far
	keys        vnode.KeyOps[K]
	states      stateVersions[S]
	loads       prefetched[K, S]
	activations atomic.Uint64
	restores    *inbox[vnode.ID]
	living      []atomic.Bool // true for each vnode with a restored slice
	greeted     []atomic.Bool // true for each vnode that has asked for its slice
}

// queue queues a vnode to get its newest sealed slice, if this instance owns it. Otherwise the record that makes this
// instance its owner queues it.
func (s *restorer[K, S]) queue(v vnode.ID) {
	if !s.greeted[v].Swap(true) {
		return // the actor has just been spawned: the record that assigns the vnode here queues it
	}
	s.living[v].Store(false)
	if s.newest.Load().owns(v) {
		s.restores.put(v)
	}
}

func runVnode(v vnode.ID) string { return "run vnode " + strconv.Itoa(int(v)) }

// restoreLoop restores all queued vnodes at once from the newest record, once that names this incarnation. At the start it
// waits until all owned vnodes are queued, so that each segment is opened only once.
func (s *restorer[K, S]) restoreLoop() {
	retry := backoff.ForIO()
	var used, left []vnode.ID
	for {
		select {
		case <-s.process.ctx.Done():
			return
		case <-s.restores.wake:
		}
		k := s.newest.Load()
		if !k.ours {
			continue
		}
		used = s.restores.take(used)
		left = onlyOwned(k, append(left, used...))
		if s.serve(); !s.process.started.Load() && s.restored()+len(left) < len(k.owned) {
			continue // the other owned vnodes are still to be queued
		}
		for left = onlyOwned(s.newest.Load(), left); len(left) > 0; left = onlyOwned(s.newest.Load(), left) {
			var err error
			rec := s.newest.Load().rec
			if left, err = s.restore(left); err == nil {
				s.process.problems.fine(doRestore)
				retry.Reset()
				continue
			}
			if !s.process.started.Load() && s.damaged(err, rec) {
				s.process.stop(err)
				return
			}
			s.process.problems.failed(doRestore, err)
			if retry.Wait(s.process.ctx) != nil {
				return
			}
		}
	}
}

const doRestore = "restore vnodes"

// onlyOwned drops duplicates, and the vnodes that another instance owns by now.
func onlyOwned(k *currentRecord, vnodes []vnode.ID) []vnode.ID {
	slices.Sort(vnodes)
	vnodes = slices.Compact(vnodes)
	return slices.DeleteFunc(vnodes, func(v vnode.ID) bool { return !k.owns(v) })
}

// damaged reports whether a restore that failed would fail again each time (I10). A missing object may only have been
// collected: then a newer record names the current slices. The argument before is the newest record known before the restore;
// one that became known since may be retained, and would not explain what is missing.
func (s *restorer[K, S]) damaged(err error, before *backend.Record) bool {
	var missing *backend.MissingError
	if errors.As(err, &missing) {
		return errors.As(s.ledger.Absent(s.process.ctx, missing.Object, before), &missing)
	}
	var corrupt *backend.CorruptError
	var newer *backend.FormatError
	var foreign *DecodeError
	return errors.As(err, &corrupt) || errors.As(err, &newer) || errors.As(err, &foreign)
}

// restore gives vnodes their slices, and returns the vnodes that it could not restore.
func (s *restorer[K, S]) restore(vnodes []vnode.ID) (left []vnode.ID, err error) {
	k, began, asked := s.newest.Load(), time.Now(), s.asked().Total().Asked
	var mu sync.Mutex // guards given and size, which several goroutines change
	var given vnode.Set
	var size uint64
	loaded, had := s.loads.take(vnodes)
	defer signal(s.elastic.planAt) // resumes the prefetch, which take may have stopped
	for _, v := range vnodes {
		if _, some := had[v]; !some {
			had[v] = backend.Loaded{}
		}
	}
	end := s.process.problems.slow(doRestore, fmt.Errorf("%d vnodes wait for their slices from the store", len(vnodes)))
	defer end()
	err = backend.Restorer{Objects: s.store, Record: k.rec}.Continue(s.process.ctx, had, func(r backend.RestoredSlice) error {
		if err := s.handOver(k, r, loaded[r.Vnode]); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		given.Add(r.Vnode)
		size += uint64(r.Size())
		return nil
	})
	if n := given.Len(); n > 0 {
		s.process.line.Note(began, StepRestore, "%d slices of epoch %d, %d bytes, %d requests meanwhile",
			n, k.rec.Epoch, size, s.asked().Total().Asked-asked)
	}
	s.serve()
	for _, v := range vnodes {
		if !given.Has(v) {
			left = append(left, v)
		}
	}
	if err == nil && len(left) > 0 {
		err = fmt.Errorf("vnode %d was not restored", left[0])
	}
	return left, err
}

// awaits says what the start of this instance waits for.
func (s *restorer[K, S]) awaits() string {
	switch k := s.newest.Load(); {
	case !k.ours:
		return "no record names this instance as a member yet"
	case !k.view.Assignment.Complete():
		return "not every vnode has an owner yet"
	default:
		return fmt.Sprintf("%d of %d vnodes have their slices", s.restored(), len(k.owned))
	}
}

// serve marks the instance as ready once every owned vnode has its slice.
func (s *restorer[K, S]) serve() {
	k := s.newest.Load()
	if s.process.started.Load() || !k.view.Assignment.Complete() || s.restored() < len(k.owned) {
		return
	}
	s.process.line.Note(s.process.began, StepReady, "%d vnodes have their slices", len(k.owned))
	s.process.started.Store(true)
	s.process.tellNews()
}

// handOver builds a vnode's slice and begins a new activation with it.
func (s *restorer[K, S]) handOver(k *currentRecord, r backend.RestoredSlice, loaded *vnode.Slice[K, S]) error {
	slice, err := s.load(loaded, r, k.rec.StateVersion)
	if err != nil {
		return err
	}
	positions := r.Positions.Clone()
	for source, at := range k.view.Cuts {
		positions[source] = vnode.Position{At: at}
	}
	s.system.Root.Send(s.system.vnodes[r.Vnode], &vnode.Restored[K, S]{
		Slice: slice, Tip: r.Slice, Positions: positions, View: k.view, Self: s.process.self,
		Activation: vnode.Activation{Incarnation: s.process.self.Incarnation, N: s.activations.Add(1)},
	})
	s.meters.slices.Add(1)
	s.meters.sliceBytes.Add(uint64(r.Size()))
	s.living[r.Vnode].Store(true)
	s.process.tellNews()
	return nil
}

// restoreGained queues the vnodes that a record newly assigns to this instance.
func (s *restorer[K, S]) restoreGained(old, k *currentRecord) {
	if !k.ours {
		return
	}
	for _, v := range k.owned {
		if old == nil || !old.owns(v) {
			s.restores.put(v)
		}
	}
	if !s.process.started.Load() {
		s.restores.poke() // an instance that owns no vnode must also notice that it is ready
	}
	if old == nil || !old.ours {
		did := "names this incarnation in"
		if k.rec.Coordinator == s.process.self {
			did = "begins"
		}
		s.process.line.Note(s.process.began, StepTakeOver, "record %d %s term %d", k.rec.Seq, did, k.rec.Term)
	} else if k.rec.Coordinator == s.process.self && old.rec.Term < k.rec.Term {
		s.process.line.Note(time.Time{}, StepTakeOver, "record %d begins term %d", k.rec.Seq, k.rec.Term)
	}
}

// restored counts the vnodes whose slices are restored.
func (s *restorer[K, S]) restored() int {
	n := 0
	for v := range s.living {
		if s.living[v].Load() {
			n++
		}
	}
	return n
}
