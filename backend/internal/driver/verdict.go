package driver

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
)

// Verdict says what an error of a request means for the object, and whether a repetition can help.
type Verdict int

// The verdicts.
const (
	// Unheard: there is no answer. The request may have taken effect, or may still do so.
	Unheard Verdict = iota
	// Failed: the server failed or reported a conflict. The request may have taken effect.
	Failed
	// Throttled: the server asks for fewer requests.
	Throttled
	// Refused: the server did nothing, and would refuse the same request again.
	Refused
	// Absent: the bucket exists and has no such object.
	Absent
	// Taken: the object exists, but must not.
	Taken
	// Beyond: the object ends before the range begins.
	Beyond
)

// OfStatus returns the meaning of an HTTP status, except that a 404 is never Absent: a wrong bucket, server or proxy
// also answers with 404, and must not look like a store without objects (I10).
func OfStatus(status int) Verdict {
	switch {
	case status == http.StatusPreconditionFailed:
		return Taken
	case status == http.StatusRequestedRangeNotSatisfiable:
		return Beyond
	case status == http.StatusTooManyRequests:
		return Throttled
	case status == http.StatusServiceUnavailable:
		return Throttled
	case status == http.StatusRequestTimeout, status == http.StatusConflict:
		return Failed
	case status >= 300 && status < 500, status == http.StatusNotImplemented, status == http.StatusHTTPVersionNotSupported:
		return Refused
	case status >= 500:
		return Failed
	}
	return Unheard
}

// OfConnection returns the meaning of an error without an answer. A host that does not exist, has no trusted certificate or speaks no
// TLS has not received the request, and would not receive the next one.
func OfConnection(err error) Verdict {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	name, unresolved := errors.AsType[*net.DNSError](err)
	if untrusted || errors.Is(err, http.ErrSchemeMismatch) || unresolved && name.IsNotFound {
		return Refused
	}
	return Unheard
}
