package vnode

import "github.com/sheaf-go/sheaf/internal/partition/lane"

// wakeAhead runs the wake-ups that are due by the time of the barriers, just before the capture; see [lane.Time].
//
// An app that sends waits for the seal, since only that knows the events on their way (I18). So does an app with a result, which would not
// see the keys that live within one epoch. And only the first attempt after a seal goes ahead: if slow wake-ups have ended that, each further one
// would bring more of them, and none would be sealed (I15). Wake-ups in tables wait for the seal too, since they must be read first. So do
// those of a vnode with a journal, since it could not go back behind a note.
func (a *actorCore) wakeAhead(lanes *lane.Receiver, of Attempt) {
	t := lane.TimeOf(lanes)
	at, sealed := Millis(t.AtCuts()), a.rules.view
	if !a.app.wakes || !a.app.timed || a.app.sends || a.app.folds || a.behind || sealed.Over || a.journal != nil {
		return
	}
	if Epoch(of.Number) != sealed.Epoch+1 || sealed.Clock.Later(at) == sealed.Clock || !a.wakeIsDue(at) || a.dueInTables(at) {
		return
	}
	t.Advance()
	a.runWakeups(func() int { return a.wakeChains(at) })
}

// ahead returns the time that the vnode has taken before the seal; 0 if it has the sealed one.
func (r *Rules) ahead() Millis {
	if r.lanes == nil {
		return 0
	}
	return Millis(lane.TimeOf(r.lanes).Ahead())
}

// turnView returns the view for turns, which has the time by which the wake-ups have run.
func (a *actorCore) turnView() *View {
	at, v := a.rules.ahead(), a.rules.view
	if at == 0 {
		return v
	}
	if had := a.turn.view; had != nil && had.Seq == v.Seq && had.Clock == at {
		return had
	}
	ahead := *v
	ahead.Clock = at
	return &ahead
}

// withTimeAhead adds that time to those of a capture. So the record reaches it even if the coordinator has another Lateness.
func (a *actorCore) withTimeAhead(times map[string]Millis) map[string]Millis {
	if at := a.rules.ahead(); at != 0 {
		if times == nil {
			times = map[string]Millis{}
		}
		times[lane.Woken] = at
	}
	return times
}
