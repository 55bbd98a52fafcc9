package errkind

import "errors"

// ErrMayCount is sheaf.ErrMayCount. Other processes know it by its text, so that must not change.
var ErrMayCount = errors.New("the request may count")

// MarkMayCount returns an error that has the text of err, wraps it, and is [ErrMayCount]. It returns nil
// for nil.
func MarkMayCount(err error) error {
	if err == nil || errors.Is(err, ErrMayCount) {
		return err
	}
	return &marked{err}
}

type marked struct{ error }

func (m *marked) Unwrap() error      { return m.error }
func (*marked) Is(target error) bool { return target == ErrMayCount }
