package ingest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"

	"github.com/sheaf-go/sheaf/actors/api"
)

// passes reports whether the error of a decoder is about something else than its record, so that another try may succeed. The test for
// [net.Error] would be too wide: the errors of parsing an address or a URL are of that type too.
func passes(err error) bool {
	if request, is := errors.AsType[*url.Error](err); is && request.Op != "parse" {
		return true
	}
	_, connection := errors.AsType[*net.OpError](err)
	_, lookup := errors.AsType[*net.DNSError](err)
	return connection || lookup || errors.Is(err, api.ErrTryAgain) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// postponedError ends a reader whose decoder is to get a record again.
type postponedError struct{ record *api.UndecodableError }

func (e *postponedError) Error() string {
	return fmt.Sprintf("the record at position %d waits for its decoder (if that can never succeed, reject the record with sheaf skip-event): %v",
		e.record.Position, e.record.Err)
}

func (e *postponedError) Unwrap() error { return e.record.Err }
