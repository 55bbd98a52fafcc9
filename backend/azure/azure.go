package azure

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob"
	"gocloud.dev/blob/azureblob"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

func init() { driver.Register(azureblob.Scheme, connect) } //nolint:gochecknoinits // linking by import

// connection holds the container, the transport and the credentials of a bucket.
type connection struct {
	driver.Versions

	container string // URL of the container, without a token
	transport *http.Transport
	options   policy.ClientOptions
	open      func(url string, options *container.ClientOptions) (*container.Client, error) // opens a client with the credentials
	renew     func() error                                                                  // runs before each request; nil for none
}

func connect(ctx context.Context, t driver.Target) (driver.Connection, error) {
	a, err := findAccount(t)
	if err != nil {
		return nil, err
	}
	c := &connection{transport: driver.NewTransport()}
	if c.container, err = url.JoinPath(a.service, t.Bucket); err != nil {
		return nil, errors.New("the URL of the service is none")
	}
	sender := &sender{client: &http.Client{Transport: c.Watch(c.transport)}}
	c.options.Transport = sender
	switch {
	case a.key != "":
		err = c.useKey(a, t.SecretKey)
	case a.token != nil:
		sender.token = a.token
		c.open = container.NewClientWithNoCredential
		_, err = a.token()
	case !strings.HasPrefix(c.container, "https:"):
		err = errors.New("no credentials: an identity needs an endpoint with https; set state.storage.secret_key or session_token, or AZURE_STORAGE_KEY")
	default:
		c.open, err = withIdentity(ctx)
	}
	return c, err
}

// useKey signs requests with the account key. It reads a key of the config anew for each request, so that the key can be
// replaced while the program runs.
func (c *connection) useKey(a account, secret func() (string, error)) error {
	errKey := errors.New("the account key is not in base64")
	key, err := container.NewSharedKeyCredential(a.name, a.key)
	if err != nil {
		return errKey
	}
	c.open = func(url string, options *container.ClientOptions) (*container.Client, error) {
		return container.NewClientWithSharedKeyCredential(url, key, options)
	}
	if secret == nil {
		return nil
	}
	c.renew = func() error {
		text, err := secret()
		if err == nil && key.SetAccountKey(text) != nil {
			err = errKey
		}
		return err
	}
	return nil
}

// withIdentity requests a token at once. Otherwise a program without credentials would retry many times before it
// reports that they are missing.
func withIdentity(ctx context.Context) (func(string, *container.ClientOptions) (*container.Client, error), error) {
	identity, err := azidentity.NewDefaultAzureCredential(nil)
	if err == nil {
		_, err = identity.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{"https://storage.azure.com/.default"}})
	}
	if err != nil {
		return nil, fmt.Errorf("no credentials: set state.storage.secret_key or session_token, or AZURE_STORAGE_KEY: %w", err)
	}
	return func(url string, options *container.ClientOptions) (*container.Client, error) {
		return container.NewClient(url, timely{identity}, options)
	}, nil
}

// timely bounds the renewal of a token. The library renews it within the deadline of one request, which is long for a large object, and
// lets all others wait regardless of theirs.
type timely struct{ identity azcore.TokenCredential }

// GetToken implements [azcore.TokenCredential].
func (t timely) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	ctx, cancel := context.WithTimeout(ctx, driver.CredentialTime)
	defer cancel()
	return t.identity.GetToken(ctx, options)
}

// Bucket implements [driver.Connection].
func (c *connection) Bucket() (*blob.Bucket, error) {
	options := &container.ClientOptions{ClientOptions: c.options}
	options.PerCallPolicies = []policy.Policy{askOnce{renew: c.renew}}
	client, err := c.open(c.container, options)
	if err != nil {
		return nil, err
	}
	return azureblob.OpenBucket(context.Background(), client, nil)
}

// askOnce disables the retries of a request, except for a block of a large object. To repeat a block changes nothing
// that can be read, and to send all blocks again because of one is expensive.
type askOnce struct{ renew func() error }

// Do implements [policy.Policy].
func (o askOnce) Do(r *policy.Request) (*http.Response, error) {
	if o.renew != nil {
		if err := o.renew(); err != nil {
			return nil, err
		}
	}
	if r.Raw().URL.Query().Get("comp") == "block" {
		return r.Next()
	}
	once := policy.WithRetryOptions(r.Raw().Context(), policy.RetryOptions{MaxRetries: -1})
	return r.Clone(once).Next()
}

// BufferSize implements [driver.Connection]. Zero is the library's default.
func (c *connection) BufferSize() int { return 0 }

// Judge implements [driver.Connection]. It reads the server's own error code where the library gives one code to
// different answers: a missing container or an unknown host does not mean that an object is missing.
func (c *connection) Judge(err error) driver.Verdict {
	token, failed := errors.AsType[*azidentity.AuthenticationFailedError](err)
	if failed && token.RawResponse != nil && driver.OfStatus(token.RawResponse.StatusCode) == driver.Refused {
		return driver.Refused // without a token the request was not sent
	}
	var answer *azcore.ResponseError
	if !errors.As(err, &answer) {
		return driver.OfConnection(err)
	}
	switch bloberror.Code(answer.ErrorCode) {
	case bloberror.BlobNotFound:
		return driver.Absent
	case bloberror.BlobAlreadyExists: // has status 409, which alone means a conflict
		return driver.Taken
	case bloberror.BlobArchived, bloberror.BlobImmutableDueToPolicy, "BlobImmutableDueToLegalHold", bloberror.SnapshotsPresent, bloberror.InvalidBlobType,
		bloberror.ContainerBeingDeleted, bloberror.ContainerDisabled, "DirectoryIsNotEmpty", "PublicAccessNotPermitted": // 409 as well
		return driver.Refused
	}
	return driver.OfStatus(answer.StatusCode)
}

// IsArchived implements [driver.Connection].
func (c *connection) IsArchived(object *blob.ListObject) bool {
	var listed container.BlobItem
	hasTier := object.As(&listed) && listed.Properties != nil && listed.Properties.AccessTier != nil
	return hasTier && c.NoteClass(string(*listed.Properties.AccessTier))
}

// Close implements [driver.Connection].
func (c *connection) Close() error {
	c.transport.CloseIdleConnections()
	return nil
}
