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

// Writer makes the letters of an app.
type Writer[E any] struct {
	Output string // that gets them; empty if the store keeps them
	// Encode returns the message of a letter. It cannot fail: it leaves out what cannot be encoded, or exceeds a limit in bytes.
	Encode func(l Letter[E], limit int) []byte
	// Show returns a message as an operator sees it, who lacks the app's types.
	Show func(message []byte) Shown
	// Reads reports whether this release reads all of a message, which an earlier one may have made.
	Reads func(message []byte) bool
}

// Shown is a letter for an operator.
type Shown struct {
	Line   []byte // the letter in JSON, as the command sheaf send takes it
	Reason string
}
