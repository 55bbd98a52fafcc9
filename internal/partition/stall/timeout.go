package stall

import (
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// ErrTimeout is the reason why an event or a wake-up is rejected whose turn has not returned in time.
var ErrTimeout = errkind.MarkFault(errors.New("a turn has not returned within App.TurnTimeout"))

// abandoned is the bit of a count of turns that says that the actor must not go on.
const abandoned = 1 << 63

// lastingTurn counts the looks in a row that have found the same turn.
type lastingTurn struct {
	count uint64
	looks int
}

// Timeout returns the time-out of a turn; 0 if there is none.
func (w *Watch) Timeout() time.Duration { return w.timeout }

// Turn is called right before and right after each update and wake-up that has a time-out, so the count is odd during one. It does not return
// to an actor that was dismissed. One word decides between the end of a turn and its time-out: so a turn that is given up runs none of the
// engine's code again, and one that has returned is never given up.
func (w *Watch) Turn() {
	if w.turns.Add(1)&abandoned != 0 {
		w.Leave()
	}
}

// Expire dismisses the actor if more than some looks in a row have found it in the same turn, and returns that call; otherwise nil.
func (w *Watch) Expire(looks int) *Call {
	count := w.turns.Load()
	if count%2 == 0 {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if count != w.turn.count {
		w.turn = lastingTurn{count: count}
	}
	if w.turn.looks++; w.turn.looks <= looks || !w.turns.CompareAndSwap(count, count|abandoned) {
		return nil
	}
	call := w.caller.Call(w.caller.Place())
	w.caller.Condemn()
	w.dismiss()
	return &call
}

// InTurn reports whether a turn with a time-out is in progress.
func (w *Watch) InTurn() bool { return w.turns.Load()%2 == 1 }
