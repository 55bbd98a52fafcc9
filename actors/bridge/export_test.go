//go:build slow

package bridge

import "github.com/sheaf-go/sheaf"

// LogOf returns the log of an inlet that has taken some messages, as a source with a name.
func LogOf[E any](messages ...[]E) sheaf.Source[E] {
	log := newTypedLog[E]()
	for i, events := range messages {
		log.append([]numbered{newNumbered(uint64(i+1), events)}, nil)
	}
	return namedLog[E]{log}
}

type namedLog[E any] struct{ *typedLog[E] }

func (namedLog[E]) Log() string { return "inlet" }
