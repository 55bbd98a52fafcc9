package window

import (
	"github.com/sheaf-go/sheaf/internal/partition/step"
	"github.com/sheaf-go/sheaf/internal/partition/undo"
)

// innerState implements [step.State]. To copy the whole state of the key would cost as much as all events that wait
// in it.
type innerState[S any] struct {
	*undo.Copy[S]
	of *S
}

// stateOf returns the inner state of a turn. It is valid until the turn ends.
func stateOf[S any](host step.Host, state *S) step.State {
	place := host.Copier()
	inner, fits := (*place).(*innerState[S])
	if !fits {
		inner = &innerState[S]{Copy: undo.New[S](codecsOf[S]().plain)}
		*place = inner
	}
	inner.of = state
	return inner
}

func (s *innerState[S]) Save() error    { return s.Copy.Save(s.of) }
func (s *innerState[S]) Restore() error { return s.Copy.Restore(s.of) }
func (s *innerState[S]) Pointer() any   { return s.of }
