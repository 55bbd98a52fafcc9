package errkind

import "errors"

// ErrMayCount is sheaf.ErrMayCount. Other processes know it by its text, so that must not change.
var ErrMayCount = errors.New("the request may count")

// MarkMayCount returns an error that has the text of err, wraps it, and is [ErrMayCount]. It returns nil
// for nil.
func MarkMayCount(err error) error { return mark(err, ErrMayCount) }

func mark(err, kind error) error {
	if err == nil || errors.Is(err, kind) {
		return err
	}
	return &marked{err, kind}
}

// marked is an error that also is some kind.
type marked struct {
	error
	kind error
}

func (m *marked) Unwrap() error        { return m.error }
func (m *marked) Is(target error) bool { return target == m.kind }
