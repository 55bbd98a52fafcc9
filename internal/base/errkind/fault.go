package errkind

import (
	"errors"
	"slices"

	"github.com/zeebo/xxh3"
)

// ErrFault marks an error that the program has not meant for its clients, such as a panic or the
// failure of a call. Its text may hold secrets. [Portable] always keeps this kind. Other processes and
// stored errors know it by its text, so that must not change.
var ErrFault = errors.New("the error is a fault of the server")

// MarkFault returns an error that has the text of err, wraps it, and is [ErrFault]. It returns nil for
// nil.
func MarkFault(err error) error { return mark(err, ErrFault) }

// AsFault is [MarkFault] for an error that is stored. It does not change e.
func (e *Error) AsFault() *Error {
	if e.Is(ErrFault) {
		return e
	}
	return &Error{Text: e.Text, Kinds: append(slices.Clip(e.Kinds), xxh3.HashString(ErrFault.Error()))}
}

// Refusal is an outcome that the program has decided, and that is no reply to an event: that of a saga
// which was undone.
type Refusal struct{ Err error }

func (e Refusal) Error() string { return e.Err.Error() }
func (e Refusal) Unwrap() error { return e.Err }

// Panic is the rejection of a turn that has panicked, and was taken back whole. It counts only for the
// error itself: one that wraps it may come from another turn, which has had an effect.
type Panic interface {
	error
	// IsBug is false if the library has only used the panic to end the turn.
	IsBug() bool
}
