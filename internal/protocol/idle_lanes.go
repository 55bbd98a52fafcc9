package protocol

import (
	"cmp"
	"slices"

	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/vnode"
)

// A lane is idle if all its events are sealed. Its barrier then says nothing that the member of its
// vnode does not know. So a dealer sends one message to each member for all its idle lanes, and the
// member tells only those vnodes that do not rest. An epoch thus costs by the vnodes that have
// changed, with sources as without them.

// IdleLanes stands for the barriers of an attempt in some lanes of one dealer.
type IdleLanes struct {
	Dealer  vnode.Sender `cbor:"-"` // not transmitted, the connection identifies it
	Attempt vnode.Attempt
	Epoch   vnode.Epoch // the newest seal that the dealer knows
	Cuts    []lane.Mark // see [lane.Load]
	Vnodes  vnode.Set
}

// Barrier returns the barrier for one of the vnodes. It is in no round, since no batch before it
// can be missing.
func (l *IdleLanes) Barrier() vnode.Header {
	return vnode.Header{
		Version: l.Attempt.Version, Epoch: l.Epoch, Round: vnode.AnyRound, Sender: l.Dealer,
		Barrier: l.Attempt, Lane: &lane.Load{Barrier: true, Cuts: l.Cuts},
	}
}

// CutIdle takes the idle lanes out of those that lack their barrier, once in each attempt. It
// reports whether it did, and the shell then sends [DealerRules.Idle] to every member, before any
// other batch. The function buffered reports whether the shell has events for a vnode.
//
// With event time no lane is idle, since a barrier makes its vnode run wake-ups.
func (r *DealerRules) CutIdle(buffered func(vnode.ID) bool) bool {
	if !r.Ready() {
		return false
	}
	r.settle()
	if !r.atCuts || r.Idle() != nil {
		return false
	}
	idle := &IdleLanes{Dealer: r.self, Attempt: r.attempt, Epoch: r.view.Epoch, Cuts: r.marks}
	for v := range r.pending.Clone().All {
		if r.events == nil && r.links[v].idle(r.view.Epoch) && !buffered(v) {
			idle.Vnodes.Add(v)
			r.pending.Remove(v)
		}
	}
	r.idle = idle
	return true
}

// Idle returns the idle lanes of the open attempt; nil before they are known. The shell repeats them
// to the members, and must not change them.
func (r *DealerRules) Idle() *IdleLanes {
	if r.cuts == nil || r.idle == nil || r.idle.Attempt != r.attempt {
		return nil
	}
	return r.idle
}

// wake takes a lane out of the idle ones: its vnode has restarted, and gets a barrier of its own.
func (r *DealerRules) wake(v vnode.ID) {
	if idle := r.Idle(); idle != nil && idle.Vnodes.Has(v) {
		fewer := *idle
		fewer.Vnodes = idle.Vnodes.Clone()
		fewer.Vnodes.Remove(v)
		r.idle = &fewer
	}
}

// idle reports whether every event of the lane is in a sealed epoch.
func (l *link) idle(sealed vnode.Epoch) bool { return l.cutBy != 0 && l.cutBy <= sealed }

// IdleRules is the member's end of the idle lanes: it decides which vnodes get their barriers, and
// which rest without hearing of the attempt. It is a pure state machine, and its zero value is ready.
type IdleRules struct {
	attempt vnode.Attempt // highest attempt that the member has opened
	view    *vnode.View   // with which it did
	resting vnode.Set     // vnodes that rest in that attempt
	owed    []IdleLanes   // the newest of each dealer, with the vnodes that lack its barrier
}

// IdleStep lists what the shell does, before it passes on any other batch.
type IdleStep struct {
	Barriers []IdleBarrier

	// The vnodes that rest in an attempt, with the state of a sealed epoch.
	Resting vnode.Set
	Attempt vnode.Attempt
	Heard   vnode.Epoch
}

// IdleBarrier is a batch without events for a vnode.
type IdleBarrier struct {
	Vnode  vnode.ID
	Header vnode.Header
}

// Open takes the open attempt, and the newest view.
func (r *IdleRules) Open(a vnode.Attempt, view *vnode.View) {
	if a.Compare(r.attempt) <= 0 {
		return
	}
	r.attempt, r.view = a, view
	r.resting = nil
	r.owed = slices.DeleteFunc(r.owed, func(l IdleLanes) bool {
		return !slices.Contains(view.Lanes.Dealers, uint64(l.Dealer))
	})
}

// Take takes the message of a dealer, which may be repeated or late.
func (r *IdleRules) Take(l IdleLanes) {
	l.Vnodes = l.Vnodes.Clone()
	i, known := r.find(l.Dealer)
	switch {
	case !known:
		r.owed = slices.Insert(r.owed, i, l)
	case l.Attempt.Compare(r.owed[i].Attempt) >= 0:
		r.owed[i] = l
	}
}

func (r *IdleRules) find(dealer vnode.Sender) (int, bool) {
	return slices.BinarySearchFunc(r.owed, dealer, func(l IdleLanes, d vnode.Sender) int {
		return cmp.Compare(l.Dealer, d)
	})
}

// TakeBarrier hands out, once, the barrier that a vnode must get before a batch of a lane, if there is
// one: the batch may have events after the cuts (I5).
func (r *IdleRules) TakeBarrier(v vnode.ID, h *vnode.Header) (vnode.Header, bool) {
	i, known := r.find(h.Sender)
	if !known || r.owed[i].Attempt != h.Barrier || !r.owed[i].Vnodes.Has(v) {
		return vnode.Header{}, false
	}
	r.owed[i].Vnodes.Remove(v)
	if h.Barrier == r.attempt && r.resting.Has(v) {
		return vnode.Header{}, false
	}
	return r.owed[i].Barrier(), true
}

// Step follows Open and Take. Once every dealer has named its idle lanes, a vnode rests if all its
// lanes are idle and rests says so. The other vnodes of self get the barriers that they lack.
func (r *IdleRules) Step(self vnode.Member, rests func(vnode.ID) bool) IdleStep {
	all := r.ofAllDealers()
	if all == nil {
		return IdleStep{}
	}

	// Each vnode of this member either rests or gets its barriers.
	step := IdleStep{Attempt: r.attempt, Heard: r.view.Epoch}
	for v := range vnode.ID(len(r.view.Tips)) {
		if !r.view.Owns(self, v) {
			continue
		}
		busy := slices.ContainsFunc(all, func(l *IdleLanes) bool { return !l.Vnodes.Has(v) })
		switch {
		case r.resting.Has(v): // by now it may have events after the cuts
		case !busy && rests(v):
			r.resting.Add(v)
			step.Resting.Add(v)
		default:
			step.Barriers = appendBarriers(step.Barriers, v, all)
		}
	}

	// No barrier is owed any more.
	for _, l := range all {
		l.Vnodes = nil
	}
	return step
}

// ofAllDealers returns the idle lanes of the open attempt; nil while those of a dealer are missing.
func (r *IdleRules) ofAllDealers() []*IdleLanes {
	if r.view == nil || r.view.Assignment.Version != r.attempt.Version {
		return nil
	}
	var all []*IdleLanes
	for _, dealer := range r.view.Lanes.Dealers {
		i, known := r.find(vnode.Sender(dealer))
		if !known || r.owed[i].Attempt != r.attempt {
			return nil
		}
		all = append(all, &r.owed[i])
	}
	return all
}

func appendBarriers(to []IdleBarrier, v vnode.ID, all []*IdleLanes) []IdleBarrier {
	for _, l := range all {
		if l.Vnodes.Has(v) {
			to = append(to, IdleBarrier{v, l.Barrier()})
		}
	}
	return to
}
