package errkind

import (
	"errors"
	"slices"
)

// ErrInDoubt is entity.ErrInDoubt. [Portable] always keeps this kind. Other processes and stored errors
// know it by its text, so that must not change. A release that does not know it sees the error without it.
var ErrInDoubt = errors.New("an effect may stand")

// MarkInDoubt returns an error that has the text of err, wraps it, and is [ErrInDoubt]. It returns nil
// for nil.
func MarkInDoubt(err error) error { return mark(err, ErrInDoubt) }

// WithDoubt returns a stored error as an [ErrInDoubt]. It does not change e.
func (e *Error) WithDoubt() *Error {
	if e.Is(ErrInDoubt) {
		return e
	}
	return &Error{Text: e.Text, Kinds: append(slices.Clip(e.Kinds), kindOf(ErrInDoubt))}
}

// WithoutDoubt undoes [Error.WithDoubt].
func (e *Error) WithoutDoubt() *Error {
	isDoubt := func(kind uint64) bool { return kind == kindOf(ErrInDoubt) }
	return &Error{Text: e.Text, Kinds: slices.DeleteFunc(slices.Clone(e.Kinds), isDoubt)}
}
