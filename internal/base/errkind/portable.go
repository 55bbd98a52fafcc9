package errkind

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"
)

// Error stands for an error of another process. An error that it wraps is known by the hash of its text, so
// processes need not declare the same ones.
type Error struct {
	Text  string
	Kinds []uint64
}

func (e *Error) Error() string { return e.Text }

// Is reports whether the original was an error with the text of the target, as far as that is known.
func (e *Error) Is(target error) bool {
	return slices.Contains(e.Kinds, kindOf(target))
}

func kindOf(declared error) uint64 {
	if stored, is := declared.(storedKind); is { //nolint:errorlint // only that error itself has no text
		return uint64(stored)
	}
	return xxh3.HashString(declared.Error())
}

// ErrNoEntity is entity.ErrNotFound, and ErrDeleted ends a command that has waited in a deleted entity.
// Only then does the first reach another entity undeclared; see [OfOneWait].
var (
	ErrNoEntity = errors.New("there is no such entity")
	ErrDeleted  = fmt.Errorf("%w: it was deleted while the command waited", ErrNoEntity)
)

// Portable returns what another process learns of an error: its text, which of the declared errors it
// is, and whether it is [ErrFault], [ErrHiddenRefusal], [ErrBadID], [ErrInDoubt] or [ErrDeleted]. Declare its
// [Causes] to keep its whole chain.
func Portable(err error, declared []error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, ErrDeleted) {
		declared = append(slices.Clip(declared), ErrDeleted, ErrNoEntity)
	}
	e := &Error{Text: err.Error()}
	for _, kind := range declared {
		if errors.Is(err, kind) && !e.Is(kind) {
			e.Kinds = append(e.Kinds, kindOf(kind))
		}
	}
	if errors.Is(err, ErrFault) {
		e = e.AsFault()
	}
	if errors.Is(err, ErrHiddenRefusal) {
		e.Kinds = append(e.Kinds, kindOf(ErrHiddenRefusal))
	}
	if errors.Is(err, ErrBadID) {
		e.Kinds = append(e.Kinds, kindOf(ErrBadID))
	}
	if errors.Is(err, ErrInDoubt) {
		e = e.WithDoubt()
	}
	return e
}

// KindsOf identifies the declared errors of one that [Portable] returned.
func KindsOf(err error) []uint64 {
	if e, is := errors.AsType[*Error](err); is {
		return e.Kinds
	}
	return nil
}
