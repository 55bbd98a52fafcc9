package explain

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// The values of [Offer].Hint. Those of buttons that stand side by side name what sets them apart.
const (
	hintRetry    = "Begin the next attempt at once"
	hintRetryAll = "Begin their next attempts at once"
	hintFailAll  = "End these calls with an error"
	hintPause    = "Hold back all calls of this type"
	hintResume   = "Make all calls of this type again"
	hintAbort    = "Fail its running steps and the later ones"
	hintSignal   = "End the wait, and continue"
	hintCancel   = "Stop, and undo its steps"
)

// hintOfFailure says what the verb [Fail] does to an item.
func (s *State) hintOfFailure(x *Item) string {
	switch stored := x.stored; {
	case x.Sort == pending.Call:
		return "End only this call, with an error"
	case x.Sort == pending.Step:
		return "Take this request back from its receiver"
	case s.settles(x):
		return "End the wait for its call in doubt"
	case x.Sort == pending.Holding && stored.Fault == "":
		return "Fail its running steps; it may begin others"
	case x.Sort == pending.Holding:
		return "Refuse the command; no step is undone"
	case stored.Call != "":
		return "Replace the call's outcome with an error"
	case stored.Wait().Course.HasBegun():
		return "End its wait with an error"
	}
	return "End it with an error, without running it"
}

// hintOfAbort says what the verb [Abort] does to a holder.
func hintOfAbort(holder *pending.Item) string {
	if holder.Role() != pending.NoRole {
		return "Roll it back, with all its steps"
	}
	return hintAbort
}
