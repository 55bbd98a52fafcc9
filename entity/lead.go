package entity

import (
	"fmt"
	"math"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// The app's time may wait for its sources, and timers are then late. This file keeps both sides from gaining
// by that: a command that was read late carries its lead on (see [queues.Lead]), and no caller passes a late timer.
//
//   - A command that an outage interrupts gains the lost time. A crash also counts up to two quiet hours before it. A
//     store that is out for less than about two seconds counts as time of the step.
//   - After an outage of five minutes, a stuck command keeps all timers five minutes late, for five minutes.
//   - A lead ends at Until, at a Call with Done, at a command to the same entity, and in a saga's call. In a stream
//     app, it lasts for one Send.
//   - A late timer refuses only callers. Commands that are sent without a wait still run.
//   - An entity whose full queue holds back a source stops all timers, unless the command that holds it waits for
//     another entity, or it has a watchdog: a timer whose command has the method Passes.
//   - With App.FollowSources, entities that send each other commands without end stop all timers. A watchdog is a
//     timer too, so it cannot end such work: the method must count its attempts, or a caller must abort it.

// takeLead gives the turn the lead of its event: that of a source, or the one that another entity has passed on.
func (v *visit) takeLead(e Event) {
	if !v.host.Follows() {
		return
	}
	v.lead = v.host.Lead()
	if c, is := e.payload.(*encoded); is && c.from != "" && c.Form.IsCommand() {
		v.lead = pending.ParseWait(c.Wait).Lead
	}
}

// takeLeadOf gives the turn the lead of a command that has waited.
func (v *visit) takeLeadOf(p *work.Item) {
	if v.host.Follows() {
		v.lead = p.Lead()
	}
}

// passLead keeps timers from overtaking what the turn sends. An entity that sends itself command after
// command inherits nothing, or with FollowSources it would stop the time.
func (v *visit) passLead(to string, c *encoded) {
	if v.lead.At == 0 {
		return
	}
	inherited := v.host.SendAheadOfTimers(v.lead)
	if to != v.key && c.Form.IsCommand() {
		w := pending.ParseWait(c.Wait)
		w.Lead = inherited
		c.Wait = w.Encode()
	}
}

// nextDelayedTimer returns when a held entity needs a wake-up for a timer that has to wait. The app's time then
// passes that even if nothing else happens, so that later commands queue behind it, and it does not seem late.
func (v *visit) nextDelayedTimer() int64 {
	if !v.host.Follows() {
		return math.MaxInt64
	}
	return v.work.NextTimer(v.due())
}

// checkLateTimer refuses the command of a caller if a timer, a schedule or a deadline has long been due, and
// waits for a source. Otherwise an auction would take bids after its end.
func (v *visit) checkLateTimer(c *encoded) error {
	if v.work.IsEmpty() || !v.host.Follows() {
		return nil
	}
	late := v.turn.Now().Add(-longestLag).UnixMilli()
	if v.due() >= late || v.work.NextTimer(v.due()) > late {
		return nil
	}

	// Nobody could repeat any other command.
	isOfCaller := v.turn.Asked() || c != nil && !c.isPatient()
	if !isOfCaller {
		return nil
	}
	return fmt.Errorf("%w: a timer of %.200q is overdue, and waits for earlier events of a source", ErrBusy, v.key)
}
