package sheaftest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf"
)

const (
	restartLaw    = "a state continues as before once encoded and decoded"
	restartLosses = "a restart keeps only the offset of a time in time.Local, " +
		"and gives two pointers, slices or maps that shared memory a copy each"
)

// checkRestarts checks that a restart before each event changes no state, error or message. The function play applies the events
// of plain again, at the same time. Differences that also occur without restarts are left to other laws.
func checkRestarts[K sheaf.Key, E, S any](plain *model[K, E, S], play func(restart bool) (*model[K, E, S], error)) error {
	restarted, err := play(true)
	if err != nil {
		return err
	}
	var again *model[K, E, S]
	for i := range min(len(plain.log), len(restarted.log)) {
		if plain.agrees(restarted, i) {
			continue
		}
		if again == nil {
			if again, err = play(false); err != nil {
				return err
			}
		}
		if i < len(again.log) && (plain.agrees(again, i) || plain.log[i] == again.log[i] && plain.log[i] != restarted.log[i]) {
			return broken(restartLaw, "update %d, of key %v:\n    without a restart: %s\n    after a restart:   %s\n  %s",
				i+1, plain.log[i].key, plain.effect(i), restarted.effect(i), restartLosses)
		}
	}
	return nil
}

// agrees reports whether update i had the same effect in both models.
func (m *model[K, E, S]) agrees(other *model[K, E, S], i int) bool {
	return m.log[i] == other.log[i] && slices.EqualFunc(m.emittedBy[i], other.emittedBy[i], sameMessage)
}

// sameMessage compares two messages in CBOR's diagnostic notation. As in [same], nil and empty count as equal.
func sameMessage(x, y string) bool {
	if x == y {
		return true
	}
	empty := strings.NewReplacer("[]", "null", "{}", "null", "h''", "null")
	return empty.Replace(x) == empty.Replace(y)
}

// effect describes the effect of update i.
func (m *model[K, E, S]) effect(i int) string {
	s := "state " + m.show(m.log[i].state)
	if why := m.log[i].refused; why != "" {
		s += fmt.Sprintf(", error %q", why)
	}
	if messages := m.emittedBy[i]; len(messages) > 0 {
		s += fmt.Sprintf(", messages %s", messages)
	}
	return s
}

// restarts checks all events with [checkRestarts]. The crashes of a simulation fall between only a few of them.
func (o *oracle[K, E, S]) restarts() error {
	plain, err := o.play(false)
	if err != nil {
		return err
	}
	return checkRestarts(plain, o.play)
}

// orRestarts is restarts after a run. If that has failed, the cause may be a state that has changed in its codec when it left the memory.
func (o *oracle[K, E, S]) orRestarts(failed error) error {
	err := o.restarts()
	if law, is := errors.AsType[*LawError](err); failed == nil || is && law.Law == restartLaw {
		return err
	}
	return failed
}

// play applies all events to a new plain program.
func (o *oracle[K, E, S]) play(restart bool) (*model[K, E, S], error) {
	m := o.model(simCapacity)
	m.restart, m.panics = restart, o.DeadLetter != nil
	return m, o.advance(m, map[string]uint64{}, o.whole())
}
