package errkind

import (
	"context"
	"errors"
	"net"
	"net/url"
)

// ErrTryAgain marks a failure as temporary.
var ErrTryAgain = errors.New("try again")

// IsTemporary reports whether the error of a decoder is about something else than its record, so that
// another try may succeed. The test for [net.Error] would be too wide: the errors of parsing an address
// or a URL are of that type too.
func IsTemporary(err error) bool {
	if request, is := errors.AsType[*url.Error](err); is && request.Op != "parse" {
		return true
	}
	_, connection := errors.AsType[*net.OpError](err)
	_, lookup := errors.AsType[*net.DNSError](err)
	return connection || lookup || errors.Is(err, ErrTryAgain) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}
