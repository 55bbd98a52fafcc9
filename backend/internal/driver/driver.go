package driver

import (
	"context"
	"net/url"
	"time"

	"gocloud.dev/blob"
)

const (
	// CredentialTime bounds one request for credentials. All requests to the bucket wait for it.
	CredentialTime = 10 * time.Second
	// connectTime bounds a [Connect], which may try several sources of credentials.
	connectTime = 3 * CredentialTime
)

// Target names a bucket and the settings for its connection. Empty settings come from the provider's usual environment.
type Target struct {
	Bucket   string
	Prefix   string     // of the store's keys in the bucket, without a final slash
	Query    url.Values // parameters of the URL except endpoint and region; their names are checked, but not their values
	Endpoint string     // base URL of a server
	Region   string

	// The secrets of the config. Each call reads the secret anew; nil means that the config has none.
	AccessKey, SecretKey, SessionToken, Credentials func() (string, error)
}

// Connection is a connection to a bucket. The caller of Connect closes it, after the bucket.
type Connection interface {
	// Bucket opens the bucket. The provider's library sends each request once, so that an answer belongs to that
	// request; only the parts of a large object may be sent again.
	Bucket() (*blob.Bucket, error)
	// BufferSize returns the size of upload buffers that the driver needs, as a value for [blob.WriterOptions].
	BufferSize() int
	// Judge returns the meaning of an error from such a bucket.
	Judge(err error) Verdict
	// IsArchived reports whether an object of a listing is in an archive class.
	IsArchived(object *blob.ListObject) bool
	Close() error
}

// Connect makes a connection. It may request credentials, but sends no request to the bucket. The connection must not keep ctx.
type Connect func(ctx context.Context, t Target) (Connection, error)

// linked holds the drivers that the program links, by URL scheme. Only init functions write it.
var linked = map[string]Connect{} //nolint:gochecknoglobals // linking by import needs a place

// Register links a driver. Only init functions call it.
func Register(scheme string, connect Connect) {
	linked[scheme] = func(ctx context.Context, t Target) (Connection, error) {
		ctx, cancel := context.WithTimeout(ctx, connectTime)
		defer cancel()
		return connect(ctx, t)
	}
}

// Linked returns the driver of a scheme; nil if the program does not link it.
func Linked(scheme string) Connect { return linked[scheme] }
