package gcs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"cloud.google.com/go/storage"
	"gocloud.dev/blob"
	"gocloud.dev/blob/gcsblob"
	"golang.org/x/oauth2/google"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/option"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

func init() { driver.Register(gcsblob.Scheme, connect) } //nolint:gochecknoinits // linking by import

// scope is the permission that a store needs: to read, create, replace and delete objects, but not to administer them.
const scope = "https://www.googleapis.com/auth/devstorage.read_write"

// connection holds the options and the transport of a bucket.
type connection struct {
	driver.Versions

	bucket    string
	prefix    string
	options   []option.ClientOption
	transport *http.Transport
	client    *storage.Client // nil before Bucket

	askedForExpiry, askedForKept atomic.Bool
}

func connect(ctx context.Context, t driver.Target) (driver.Connection, error) {
	c := &connection{bucket: t.Bucket, prefix: t.Prefix, transport: driver.NewTransport()}
	find, err := credentialsOf(t)
	if err != nil {
		return nil, err
	}
	client := &http.Client{Transport: c.Watch(c.transport)}
	if find != nil {
		if _, err := find(ctx); err != nil {
			return nil, err
		}
		client.Transport = &authorized{base: client.Transport, find: find, turn: make(chan struct{}, 1)}
	}
	// The HTTP client adds the tokens.
	c.options = append(c.options, option.WithHTTPClient(client), option.WithoutAuthentication())
	if t.Endpoint != "" {
		c.options = append(c.options, option.WithEndpoint(strings.TrimRight(t.Endpoint, "/")+"/storage/v1/"))
	}
	return c, nil
}

// credentialsOf returns the credentials of a target. Nil means none, for emulators and public buckets.
func credentialsOf(t driver.Target) (credentials, error) {
	if t.Credentials != nil {
		return ofServiceKey(t.Credentials), nil
	}
	if text := t.Query.Get("anonymous"); text != "" {
		anonymous, err := strconv.ParseBool(text)
		if err != nil {
			return nil, fmt.Errorf("parameter anonymous=%s of the URL: want true or false", text)
		}
		if anonymous {
			return nil, nil //nolint:nilnil // none is meant
		}
	}
	if t.Endpoint == "" && os.Getenv("STORAGE_EMULATOR_HOST") != "" {
		return nil, nil //nolint:nilnil // none is meant
	}
	return ofEnvironment, nil
}

func ofEnvironment(ctx context.Context) (*google.Credentials, error) {
	found, err := google.FindDefaultCredentials(ctx, scope)
	if err != nil {
		return nil, fmt.Errorf("no credentials: set state.storage.credentials or GOOGLE_APPLICATION_CREDENTIALS: %w", err)
	}
	return found, nil
}

// ofServiceKey returns the credentials in the key of a service account.
func ofServiceKey(secret func() (string, error)) credentials {
	return func(ctx context.Context) (*google.Credentials, error) {
		key, err := secret()
		if err != nil {
			return nil, err
		}
		found, err := google.CredentialsFromJSONWithType(ctx, []byte(key), google.ServiceAccount, scope)
		if err != nil { // the error is not wrapped: it may repeat a part of the key
			return nil, errors.New("state.storage.credentials is not the JSON key of a service account")
		}
		return found, nil
	}
}

// Bucket implements [driver.Connection].
func (c *connection) Bucket() (*blob.Bucket, error) {
	// Reads over the JSON API tell a missing bucket from a missing object.
	client, err := c.newClient(context.Background(), storage.WithJSONReads())
	if err != nil {
		return nil, err
	}
	c.client = client
	return gcsblob.OpenBucket(context.Background(), nil, c.bucket, &gcsblob.Options{Client: client})
}

// newClient returns a client that reads over one of Google's APIs, and sends each request once.
func (c *connection) newClient(ctx context.Context, reads option.ClientOption) (*storage.Client, error) {
	client, err := storage.NewClient(ctx, append(slices.Clone(c.options), reads)...)
	if err != nil {
		return nil, err
	}
	client.SetRetry(storage.WithPolicy(storage.RetryNever))
	return client, nil
}

// BufferSize implements [driver.Connection]. With -1 an object of any size is sent in one request; the library would
// retry the parts of an object.
func (c *connection) BufferSize() int { return -1 }

// Judge implements [driver.Connection]. It reads the server's own answer where the library gives one code to different
// answers: a missing bucket or a denied permission does not mean that an object is missing.
func (c *connection) Judge(err error) driver.Verdict {
	var answer *googleapi.Error
	switch {
	case errors.As(err, &answer):
		return verdictOf(answer, errors.Is(err, storage.ErrObjectNotExist))
	case errors.Is(err, errNoToken):
		return driver.Refused // without a token the request was not sent
	}
	return driver.OfConnection(err)
}

// verdictOf judges an answer. The library takes every 404 for a missing object. Only the text shows that the bucket is
// missing, or that the answer is a web page of another server.
func verdictOf(answer *googleapi.Error, ofObject bool) driver.Verdict {
	said := answer.Message + answer.Body
	switch answer.Code {
	case http.StatusNotFound:
		if ofObject && !strings.Contains(said, "bucket does not exist") && !strings.HasPrefix(answer.Body, "<") {
			return driver.Absent
		}
	case http.StatusForbidden:
		if strings.Contains(said, "ateLimitExceeded") { // rateLimitExceeded, userRateLimitExceeded
			return driver.Throttled
		}
	}
	return driver.OfStatus(answer.Code)
}

// IsArchived implements [driver.Connection].
func (c *connection) IsArchived(object *blob.ListObject) bool {
	var listed storage.ObjectAttrs
	return object.As(&listed) && c.NoteClass(listed.StorageClass)
}

// Close implements [driver.Connection].
func (c *connection) Close() error {
	defer c.transport.CloseIdleConnections()
	if c.client == nil {
		return nil
	}
	return c.client.Close()
}
