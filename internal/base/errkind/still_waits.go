package errkind

import "errors"

// ErrStillWaits marks the error of a caller that has left while its command waits in an entity.
var ErrStillWaits = errors.New("the command still waits")

// MarkStillWaits is like [MarkMayCount], for [ErrStillWaits].
func MarkStillWaits(err error) error { return mark(err, ErrStillWaits) }
