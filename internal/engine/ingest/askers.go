package ingest

import (
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/vnode"
)

// ticksPerLook is the number of ticks after which a call looks why it has no answer. With one, a
// call would look that has begun just before the tick.
const ticksPerLook = 2

// asking is a call of [Sender.Ask] that waits.
type asking struct {
	vnode    vnode.ID
	position uint64
	now      bool
	batched  bool // the caller sends the buffers, after its last event
	first    bool // it has started the timer
	ticket   receipt.Ticket
	index    int // of the event in its request

	// woken gets true once answer is set, and false when it is time to look why there is none. It has
	// room for one of each.
	woken  chan bool
	answer vnode.Answer
	next   *asking // of the calls that one reply has answered

	// The producer's lock guards these.
	ticks int
	later putOff    // see ask_late.go
	due   time.Time // when the event was known to be sealed, or applied, without an answer
	// orphaned says that the owner to which the event went was lost, and that no other has applied it since.
	orphaned bool
	unsent   error // why the event could not be sent to another instance
}

// spareCalls keeps the memory of calls that have ended. It is safe for concurrent use.
type spareCalls struct{ pool sync.Pool }

func (s *spareCalls) take() *asking {
	if a, some := s.pool.Get().(*asking); some {
		return a
	}
	return &asking{woken: make(chan bool, 2)}
}

// put takes a call that is none of the [askers] any more, and whose channel is empty.
func (s *spareCalls) put(a *asking) {
	*a = asking{woken: a.woken}
	s.pool.Put(a)
}

// askers are the calls that wait for answers. They share one timer, since nearly all end before it
// fires. The producer's lock guards them.
type askers struct {
	byVnode [][]*asking // each in the order of their positions
	orphans vnode.Set   // vnodes that may have an orphaned call
	count   int
	timer   *time.Timer
	ticking bool
}

// newAskers takes a function that calls tick under the lock.
func newAskers(vnodes int, tick func()) askers {
	timer := time.AfterFunc(time.Hour, tick)
	timer.Stop()
	return askers{byVnode: make([][]*asking, vnodes), timer: timer}
}

func (all *askers) add(a *asking) {
	all.byVnode[a.vnode] = append(all.byVnode[a.vnode], a)
	all.count++
	if !all.ticking {
		a.first = true
		all.setTimer()
	}
}

// setTimer lets the timer run if calls wait, and stops it otherwise.
func (all *askers) setTimer() {
	switch {
	case all.count == 0:
		all.timer.Stop()
	case !all.ticking:
		all.timer.Reset(local.RepeatAfter / ticksPerLook)
	}
	all.ticking = all.count > 0
}

// tick wakes the calls whose next look is due. It reports whether any waits for an epoch.
func (all *askers) tick() (needEpoch bool) {
	for _, waiting := range all.byVnode {
		for _, a := range waiting {
			needEpoch = needEpoch || a.later.claim == ""
			a.ticks++
			if a.ticks%ticksPerLook == 0 && len(a.woken) == 0 {
				a.woken <- false
			}
		}
	}
	all.ticking = false
	all.setTimer()
	return needEpoch
}

// find returns the call that waits for an event; nil if none does.
func (all *askers) find(v vnode.ID, position uint64) *asking {
	for _, a := range all.byVnode[v] {
		if a.position == position {
			return a
		}
	}
	return nil
}

// answered passes the answers of a vnode on to the calls that wait for them. It returns a list
// of these, for wakeAll.
func (all *askers) answered(r *vnode.Reply) (list *asking) {
	waiting := all.byVnode[r.Vnode]
	if len(waiting) == 0 {
		return nil
	}
	news := len(r.Answers) > 0 || r.Sealed >= waiting[0].position || waiting[0].now || isAnnouncement(r)
	if !news && !all.orphans.Has(r.Vnode) {
		return nil // many may wait, and most replies say nothing to them
	}
	all.drop(r.Vnode, func(a *asking) bool {
		if !a.hear(r) {
			return false
		}
		a.next, list = list, a
		return true
	})
	orphaned := func(a *asking) bool { return a.orphaned }
	if all.orphans.Has(r.Vnode) && !slices.ContainsFunc(all.byVnode[r.Vnode], orphaned) {
		all.orphans.Remove(r.Vnode)
	}
	return list
}

// orphan ends the grace of the calls whose vnodes have lost their owner without a plan.
func (all *askers) orphan(stayed func(vnode.ID) bool) {
	for v, waiting := range all.byVnode {
		if len(waiting) == 0 || stayed(vnode.ID(v)) {
			continue
		}
		all.orphans.Add(vnode.ID(v))
		for _, a := range waiting {
			a.orphaned = true
			a.lookIfLost()
		}
	}
}

// wakeAll ends a list of answered calls. The producer's lock should be free, since most callers ask
// again at once.
func wakeAll(list *asking) {
	for list != nil {
		a := list
		list = a.next // first, since a caller that is woken uses the memory again
		a.woken <- true
	}
}

// hear takes the answer from a reply, and reports whether that has it.
func (a *asking) hear(r *vnode.Reply) (answered bool) {
	if isAnnouncement(r) {
		a.later.stale = true
	}
	if x, given := vnode.AnswerAt(r.Answers, a.position); given && !a.hearLater(&x) {
		if x.Refused != nil && a.unsent != nil {
			x.Refused = a.unsent
		}
		a.answer = x
		return true
	}
	done := r.Sealed >= a.position || a.now && r.Kind == vnode.Took && r.Applied >= a.position
	if done && a.due.IsZero() {
		a.due = time.Now()
		a.lookIfLost()
	}

	// The new owner lacks the event, so it will answer it, and may hand the vnode over by a plan.
	if a.due.IsZero() && r.Kind == vnode.Took && r.Applied >= a.position {
		a.orphaned = false
	}
	return false
}

// lookIfLost wakes a call that would otherwise wait until its next look for an answer that cannot come.
func (a *asking) lookIfLost() {
	if a.orphaned && !a.due.IsZero() && len(a.woken) == 0 {
		a.woken <- false
	}
}

// drop removes the calls that no longer wait for an answer of v.
func (all *askers) drop(v vnode.ID, ended func(*asking) bool) {
	left := slices.DeleteFunc(all.byVnode[v], ended)
	all.count -= len(all.byVnode[v]) - len(left)
	if len(left) == 0 && cap(left) > minBatch { // the memory of a burst
		left = nil
	}
	all.byVnode[v] = left
}
