package entity

import (
	"errors"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/journal/early"
)

// This file lets a command wait in the line of its sender. One that could not run is parked there: the coordinator
// hears of it, and it is tried again after growing pauses. The later ones of its sender wait behind it, and so do
// the timers.

// waiting returns a command that has just arrived as a pending one.
func (v *visit) waiting(c encoded) work.Item {
	own := pending.StampOf(v.host.Settings().Version)
	if c.Version >= own && c.Changed <= own {
		c.Version, c.Changed = pending.NoVersion, pending.NoVersion // it is converted with the state from now on
	}
	c.Delayed = false
	c.Sent = early.Stamp{}
	if c.Cause == 0 && v.list.calls {
		c.Cause = causeOfEvent(v.host, v.turn)
	}
	p := work.NewCommand(c.from, v.key, c.name, c.body, &c.Head, v.turn.Now().UnixMilli())
	v.number(&p)
	return p
}

// park lets a command wait that could not run. The command is new, or was taken.
func (v *visit) park(p work.Item, why error) {
	v.remind(v.work.Park(p, v.setback(why)), why)
}

func (v *visit) setback(why error) work.Setback {
	return work.Setback{
		Reason: pending.ReasonOf(why), Now: v.turn.Now().UnixMilli(),
		IsCostly: isCostly(why), Runner: v.runner(), NeedsNoFix: isInsisted(why) || isFull(why),
	}
}

// remind tells the coordinator of a command that waits for its next try. The reason is nil if it only rests.
func (v *visit) remind(p work.Item, why error) {
	n := noticeOfFault(&p)
	n.Unknown = errors.Is(why, ErrUnknownCommand)
	n.Broken = !isInsisted(why)
	if !n.Holds || v.host.Follows() { // or else nothing can delay its wake-up
		n.Due = p.Due()
	}
	v.tell(n)
}

// remindUntried is remind for a command or a schedule whose try is due, and has not come.
func (v *visit) remindUntried(p *work.Item) {
	n := noticeOfFault(p)
	n.Untried = true
	n.Broken = !p.NeedsNoFix() && !p.IsSchedule() // a new term knows no better
	n.Due = v.turn.Now().UnixMilli()
	if v.work.IsHeld() {
		n.Due += pending.LongestPause.Milliseconds() // the hold may last for weeks
	}
	v.tell(n)
}

func noticeOfFault(p *work.Item) notice {
	return notice{Name: p.Name(), From: p.Line(), Item: p.ID(), Since: p.Since(), Waits: p.Fault(), Holds: p.IsHolder()}
}

// noticeOfEnd says that a command with a fault waits no longer.
func noticeOfEnd(p *work.Item) notice { return notice{From: p.Line(), Item: p.ID()} }

// endPauses ends those that were over by a time of the machine, although the app's time lags; see
// dispatch/retries.go.
func (v *visit) endPauses(by int64) {
	for p := range v.work.PausedUntil(by) {
		v.remindUntried(p)
	}

	// After a time-out the vnode restarts, and rejects the wake-up that has blocked. If the commands had
	// moved meanwhile, it would reject another.
	if v.host.AwaitsFailedWakeup() || !v.work.EndPauses(by, v.due()) {
		v.leave()
	}
}

// lineOverhead is about the memory of a command that waits, besides its fields.
const lineOverhead = 400

// linesIn implements Lines of [extension.Hooks]. An entity's own timers have no input that could stop.
func linesIn(w *work.Work) (length int, measure func() map[string]int) {
	return w.Len(), func() (bytes map[string]int) {
		for sender, commands := range w.Inputs() {
			origin := sheaf.SentSource
			if !isEntity(sender) {
				origin = strings.TrimPrefix(sender, senderOf(""))
			}
			if bytes == nil {
				bytes = map[string]int{}
			}
			bytes[origin] += lineOverhead*commands.Count + commands.Bytes
		}
		return bytes
	}
}

// A try that times out, or restarts the vnode, delays all other entities. The next one comes after
// 1, 4, 16 and so on minutes, up to a day, or once another instance owns the entity: that may have a fix.
const (
	firstRest   = time.Minute
	longestRest = 24 * time.Hour
)

// runner tells this instance from those that have owned the entity before, or will.
func (v *visit) runner() uint64 { return uint64(v.host.Settings().Started.UnixNano()) }

// rests reports whether it is too early for the next try of a command that waits.
func (v *visit) rests(p *work.Item, now int64) bool {
	h := p.Head()
	costly, failed := h.Costly, int64(h.Failed)
	if costly == 0 || h.Runner != v.runner() {
		return false
	}
	return now < failed+min(firstRest<<(2*min(costly-1, 8)), longestRest).Milliseconds()
}
