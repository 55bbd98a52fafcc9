// Package deadletter describes how the engine turns rejected events into messages of an output, whose type only the API knows.
package deadletter

// Letter is a rejected event, record or wake-up.
type Letter[E any] struct {
	Source     string // empty for a wake-up
	Generation uint64 // of a plain producer
	Position   uint64
	Event      *E // nil if there is none
	Err        error
}

// Writer is the output of an app for its letters.
type Writer[E any] struct {
	Output string
	// Encode returns the message of a letter. It cannot fail: it leaves out what cannot be encoded, or exceeds a limit in bytes.
	Encode func(l Letter[E], limit int) []byte
}
