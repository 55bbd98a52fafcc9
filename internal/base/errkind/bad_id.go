package errkind

import "errors"

// ErrBadID marks an error about an id with which no try of a request can succeed: one that is too long, or
// a step's own entity. A client has probably chosen it. [Portable] always keeps this kind, so its text must
// not change.
var ErrBadID = errors.New("the id cannot be used")

// MarkBadID is [MarkFault] for that kind.
func MarkBadID(err error) error { return mark(err, ErrBadID) }
