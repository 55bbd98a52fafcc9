package errkind

import (
	"errors"
	"slices"
)

// ErrFault marks an error that the program has not meant for its clients, such as a panic or the
// failure of a call. Its text may hold secrets. [Portable] always keeps this kind. Other processes and
// stored errors know it by its text, so that must not change.
var ErrFault = errors.New("the error is a fault of the server")

// MarkFault returns an error that has the text of err, wraps it, and is [ErrFault]. It returns nil for
// nil.
func MarkFault(err error) error { return mark(err, ErrFault) }

// ErrHiddenRefusal marks an [ErrFault] to which a method has added an error that the program lists. A
// client may learn that it was refused, but not the text. [Portable] always keeps this kind too, so its
// text must not change. A release that does not know it sees only the fault.
var ErrHiddenRefusal = errors.New("the error is a refusal that quotes a fault")

// MarkHiddenRefusal is [MarkFault] for that kind. The error must be a fault already.
func MarkHiddenRefusal(err error) error { return mark(err, ErrHiddenRefusal) }

// AsFault returns a stored error as an [ErrFault] that is no [ErrHiddenRefusal]. It does not change e.
func (e *Error) AsFault() *Error {
	isRefusal := func(kind uint64) bool { return kind == kindOf(ErrHiddenRefusal) }
	fault := &Error{Text: e.Text, Kinds: slices.DeleteFunc(slices.Clone(e.Kinds), isRefusal)}
	if !fault.Is(ErrFault) {
		fault.Kinds = append(fault.Kinds, kindOf(ErrFault))
	}
	return fault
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
