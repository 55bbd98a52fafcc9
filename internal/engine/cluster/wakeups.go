package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// Wakeups lets vnodes request an epoch when a wake-up is due, since only a seal moves the time at
// which wake-ups run (I14). The follower looks for such wake-ups at each of its ticks. If they are
// to be prompt, an alarm also looks at the time of the next one, and its epoch begins at once.
type Wakeups struct {
	process     *local.Process
	system      *local.System
	coordinator *Link
	byEvents    bool           // wake-ups run by event time, which passes only with epochs that events request
	prompt      bool           // see [Config]
	next        []atomic.Int64 // by vnode: no wake-up is due before this time in milliseconds; 0: there is none
	isSet       []atomic.Bool  // by vnode: it may have a wake-up, also by event time
	told        atomic.Bool    // the coordinator was told since the last look
	wasDue      atomic.Bool    // any wake-up has been, since the instance began
	hurried     atomic.Int64   // time of the wake-up for which it was last asked to hurry

	alarmAt atomic.Int64 // time of the wake-up for which the alarm is set; 0 for none
	mu      sync.Mutex   // guards the fields below, and changes of alarmAt
	alarm   *time.Timer
	rang    time.Time
}

const (
	// alarmGap is the least time between two alarms.
	alarmGap = 5 * time.Millisecond
	// alarmReach is how near a wake-up must be for an alarm. The follower's ticks find the others.
	alarmReach = 2 * followerTick
)

func newWakeups(p *local.Process, system *local.System, coordinator *Link, cfg Config) *Wakeups {
	return &Wakeups{
		process: p, system: system, coordinator: coordinator,
		byEvents: cfg.EventTime != nil && !cfg.EventTime.Follows,
		prompt:   cfg.Prompt,
		next:     make([]atomic.Int64, p.Capacity()),
		isSet:    make([]atomic.Bool, p.Capacity()),
	}
}

// look sends the time to each vnode that may have a wake-up that is due.
func (w *Wakeups) look(now vnode.Millis) {
	w.told.Store(false)
	for v := range w.next {
		switch at := vnode.Millis(w.next[v].Load()); {
		case at == 0:
		case at <= now:
			w.system.TellVnode(vnode.ID(v), vnode.LookForWakeups{Now: now})
		default:
			w.setAlarm(at)
		}
	}
}

// Set records the time before which no wake-up of a vnode is due.
func (w *Wakeups) Set(v vnode.ID, at vnode.Millis) {
	w.isSet[v].Store(at != vnode.Never)
	if at == vnode.Never || w.byEvents {
		at = 0
	}
	w.next[v].Store(int64(at))
	if at != 0 {
		w.setAlarm(at)
	}
}

// areSet reports whether a vnode of this instance may have a wake-up.
func (w *Wakeups) areSet() bool {
	for v := range w.isSet {
		if w.isSet[v].Load() {
			return true
		}
	}
	return false
}

// Due tells the coordinator of a wake-up that is due, once between two looks.
func (w *Wakeups) Due(at vnode.Millis) {
	w.wasDue.Store(true)
	told := w.told.Swap(true)
	if told {
		return
	}
	if w.prompt && w.hurried.Swap(int64(at)) != int64(at) { // a second hurry would bring a second epoch
		w.coordinator.Tell(wire.Hurry{})
	}
	w.coordinator.Tell(wire.Due{At: at})
}

// setAlarm arranges a look at a time that is near, unless an earlier one is arranged. A time that
// has just passed gets one too, since the coordinator ignores a report during an attempt.
func (w *Wakeups) setAlarm(at vnode.Millis) {
	if !w.prompt || !w.beforeAlarm(at) || time.Until(at.Time()).Abs() > alarmReach {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.beforeAlarm(at) { // another vnode has set one meanwhile
		return
	}
	if w.alarm != nil {
		w.alarm.Stop()
	}
	w.alarmAt.Store(int64(at))
	w.alarm = time.AfterFunc(max(time.Until(at.Time()), alarmGap-time.Since(w.rang)), w.ring)
}

// beforeAlarm reports whether no alarm is set for a time or an earlier one.
func (w *Wakeups) beforeAlarm(at vnode.Millis) bool {
	set := w.alarmAt.Load()
	return set == 0 || int64(at) < set
}

func (w *Wakeups) ring() {
	now := time.Now()
	w.mu.Lock()
	w.rang = now
	w.alarmAt.Store(0)
	w.mu.Unlock()
	if w.process.Context().Err() == nil {
		w.look(vnode.EventMillis(now))
	}
}

// earliest returns the time of the machine before which no wake-up is due; zero if there is none.
func (w *Wakeups) earliest(events *protocol.EventTime) (first time.Time) {
	for v := range w.next {
		at := vnode.Millis(w.next[v].Load())
		if at != 0 && (first.IsZero() || at.Time().Before(first)) {
			first = at.Time()
		}
	}
	if events != nil && !first.IsZero() {
		return first.Add(time.Duration(events.Lateness) * time.Millisecond)
	}
	return first
}

// beforeTime bounds the wake-ups that are for no date. Entities set these in the first moments of 1970, for
// what is to run at once, and while the app's time has not begun.
const beforeTime = vnode.Millis(time.Hour / time.Millisecond)

// Describe adds to a status how late the wake-ups are.
func (w *Wakeups) Describe(st *api.Status) {
	for v := range w.next {
		if at := vnode.Millis(w.next[v].Load()); at > beforeTime {
			st.Time.Overdue = max(st.Time.Overdue, time.Since(at.Time()))
		}
	}
}
