package receipt

import (
	"context"
	"crypto/sha256"
	"errors"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// A route that does not know its users cannot tell a retry with a refreshed token from the request of a
// stranger with the same key. The stranger must not get the reply, and the retry must not count again. So such
// a request carries a digest of its credentials, which its receipt keeps, and a try with others gets neither.

// ErrOtherCredentials refuses such a try. It leaves no receipt.
var ErrOtherCredentials = errkind.MarkMayCount(errors.New("the id was used by a request with other credentials"))

const credentialsLen = 8

type credentialsKey struct{}

// WithCredentials returns a context whose requests have credentials, which may be empty.
func WithCredentials(ctx context.Context, credentials string) context.Context {
	return context.WithValue(ctx, credentialsKey{}, credentials)
}

// From returns the request with the credentials of a context, if that has some.
func (r Request) From(ctx context.Context) Request {
	if r.id == "" {
		return r
	}
	if credentials, has := ctx.Value(credentialsKey{}).(string); has {
		// With the id, which no receipt has, the digest does not help to guess a password.
		sum := sha256.Sum256([]byte(r.id + "\n" + credentials))
		r.credentials = string(sum[:credentialsLen])
	}
	return r
}

// MayJoin reports whether a ticket may get the answer under a claim.
func (t Ticket) MayJoin(claim Ticket) bool { return t.admits(claim.credentials()) }

// admits reports whether a ticket fits a digest. Those of the program itself have none, and fit all.
func (t Ticket) admits(credentials string) bool {
	return credentials == "" || t.credentials() == "" || credentials == t.credentials()
}
