package vnode

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// A restored store has the cuts of its sources but no assignment of them, and its time may not have begun.
func TestSentEventWaitsForASourceThatIsNotAttachedYet(t *testing.T) {
	t.Parallel()
	view := &View{Sources: []string{layout.Sent}, Cuts: map[string]uint64{layout.Sent: 0}}
	s := steps{turn: &Turn{view: view, origin: layout.Sent, clock: &clock{event: 1}}, timed: true}
	if s.MayWait() {
		t.Error("an event may wait in a store that never had a source")
	}
	if view.Cuts["log"] = 3; !s.MayWait() {
		t.Error("an event may not wait, although a source will move the time")
	}
}
