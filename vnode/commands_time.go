package vnode

import (
	"maps"
	"slices"
)

// With FollowSources, a timer fires only after the events that were in the logs by its time. An event
// that is queued in a held entity has been read, but has not had its turn. So it holds the app's time,
// as an event in flight does: through the tally of each capture.

// timeHold is that of the first such event of one entity.
type timeHold struct {
	at    Millis // the app's time does not pass this
	until Millis // by the machine's clock
	ends  Epoch  // once the event has run: the seal with which the hold ends
}

// lingerEpochs is for how many seals a hold outlasts its event. What that has sent is in flight at the
// first or the second, and must arrive before the timers fire.
const lingerEpochs = 2

// timeHolds are those of a vnode. A new activation learns of each with the next turn of its entity.
type timeHolds struct {
	byKey     map[string]timeHold
	lingering []timeHold // one for each epoch
}

// SourceTime implements [extension.Turn].
func (c commandTurn) SourceTime() int64 {
	t := &c.a.turn
	return int64(max(t.view.Newest[t.origin], commandsDue(t.view)))
}

// HoldTime implements [extension.Turn].
func (c commandTurn) HoldTime(key string, at, until int64) {
	x := &c.a.waits.time
	if before, had := x.byKey[key]; had && before.at != Millis(at) {
		before.ends = c.a.turn.view.Epoch + lingerEpochs
		x.linger(before)
		delete(x.byKey, key)
	}
	if at == 0 {
		return
	}
	if x.byKey == nil {
		x.byKey = map[string]timeHold{}
	}
	x.byKey[key] = timeHold{at: Millis(at), until: Millis(until)}
}

func (x *timeHolds) linger(h timeHold) {
	if n := len(x.lingering); n > 0 && x.lingering[n-1].ends == h.ends {
		x.lingering[n-1].at = min(x.lingering[n-1].at, h.at)
		return
	}
	x.lingering = append(x.lingering, h)
}

// exist reports whether the coordinator must hear from the vnode, which therefore cannot rest.
func (x *timeHolds) exist() bool { return len(x.byKey)+len(x.lingering) > 0 }

// earliest drops the holds that are over, and returns the time of the others; 0 if there is none.
func (x *timeHolds) earliest(sealed Epoch, now Millis) (at Millis) {
	maps.DeleteFunc(x.byKey, func(_ string, h timeHold) bool { return h.until <= now })
	x.lingering = slices.DeleteFunc(x.lingering, func(h timeHold) bool { return h.ends <= sealed })
	for _, h := range x.byKey {
		at = at.Earlier(h.at)
	}
	for _, h := range x.lingering {
		at = at.Earlier(h.at)
	}
	return at
}
