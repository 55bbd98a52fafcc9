package errkind

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// The errors that speak of one wait. Other processes and stored errors know them by their texts, so these must not
// change. Packages sheaf, entity and inside describe them.
var (
	ErrGaveUp  = errors.New("gave up")
	ErrStopped = errors.New("the call was stopped")
	ErrBusy    = errors.New("the entity is busy with a command that waits")

	ErrClosed = errors.New("closed")
	ErrFenced = errors.New("the producer's name was opened again, here or elsewhere, " +
		"or was reclaimed while this process was out of reach: this one takes nothing more")
	ErrNoAnswer   = MarkMayCount(errors.New("the event counts, but its update gave no answer"))
	ErrAnswerLost = MarkMayCount(errors.New("the answer is lost: the event counts, unless its update refused it"))
	ErrAnswerType = MarkMayCount(errors.New("the event counts, but the update answered with another type"))
)

// OfOneRequest returns the errors that tell a caller what has become of its own request.
func OfOneRequest() []error {
	return []error{ErrClosed, ErrFenced, ErrNoAnswer, ErrAnswerLost, ErrAnswerType}
}

// OfOneWait returns those, and the others that would mislead whoever waits in turn: an order would pay back after
// ErrGaveUp, although the call was that of its stock.
func OfOneWait() []error {
	return append(OfOneRequest(), ErrGaveUp, ErrStopped, ErrNoEntity, context.Canceled, context.DeadlineExceeded)
}

// marks returns the kinds that a wrapper may add or take away. Only [errors.Is] on the whole error can tell these, so
// neither the text of a part nor its stored kinds may bring them back.
func marks() []error {
	return []error{ErrFault, ErrHiddenRefusal, ErrInDoubt, ErrBadID, ErrMayCount, ErrStillWaits, ErrBusy}
}

// storedKind is an error of which only the kind is known.
type storedKind uint64

func (k storedKind) Error() string { return fmt.Sprintf("an error of the kind %x", uint64(k)) }

// mostCauses bounds the errors that are searched, and those that are found. The outermost wrappers then go first,
// since programs look for the errors within.
const mostCauses = 48

// Causes returns an error and those that it wraps, the innermost first, and without the marks. For an [Error] it
// returns stand-ins of those that the original has wrapped.
func Causes(err error) (causes []error) {
	for _, e := range slices.Backward(chainOf(err)) {
		stored, isStored := e.(*Error) //nolint:errorlint // the chain is unwrapped
		switch {
		case isStored:
			for _, kind := range stored.Kinds {
				causes = append(causes, storedKind(kind))
			}
		case canBeTarget(e):
			causes = append(causes, e)
		}
	}
	causes = Without(causes, marks())
	return causes[:min(len(causes), mostCauses)]
}

// chainOf returns an error and those within, level by level.
func chainOf(err error) []error {
	all := []error{err}
	for i := 0; i < len(all) && len(all) < mostCauses; i++ {
		all = append(all, partsOf(all[i])...)
	}
	return all
}

// partsOf returns what an error wraps; nothing if one of its methods panics.
func partsOf(err error) []error {
	defer func() { _ = recover() }()
	switch e := err.(type) { //nolint:errorlint // one level at a time
	case interface{ Unwrap() []error }:
		return e.Unwrap()
	case interface{ Unwrap() error }:
		return []error{e.Unwrap()}
	case interface{ As(target any) bool }: // a wrapper that hides a mark has no Unwrap
		var inner error
		e.As(&inner)
		return []error{inner}
	}
	return nil
}

// canBeTarget reports whether [errors.Is] can look for an error, and its text can be read, without a panic.
func canBeTarget(err error) bool {
	defer func() { _ = recover() }()
	return err != nil && reflect.ValueOf(err).Comparable() && err.Error() != ""
}

// Without deletes those of some causes that have the kind of one of some others.
func Without(causes, others []error) []error {
	excluded := Error{Kinds: make([]uint64, len(others))}
	for i, other := range others {
		excluded.Kinds[i] = kindOf(other)
	}
	return slices.DeleteFunc(causes, excluded.Is)
}
