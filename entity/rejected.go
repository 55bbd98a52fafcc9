package entity

import "github.com/sheaf-go/sheaf"

// rejected is the door after a turn that has ended with an error; see [extension.Hooks]. The event is nil if
// that was a wake-up. The engine also comes here without a run: after a time-out, for a key that it has barred, and
// for a turn that it has taken back. It returns the rejected event and its error, if these are to be reported.
//
// The failed turn has left the entity as it was, so this one finds the same route or task.
func (es *entities) rejected(
	turn *sheaf.Turn, key string, s anyState, e *Event, cause error,
) (letter Event, err error) {
	v := es.visit(turn, key, s)
	if e != nil {
		letter, err = v.settleEvent(*e, cause)
	} else if next, runs := v.nextTask(cause); runs {
		letter, err = v.settleTask(next, cause)
	}
	v.conclude()
	return letter, err
}
