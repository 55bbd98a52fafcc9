package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/logging"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	gcaws "gocloud.dev/aws"
	"gocloud.dev/blob"
	"gocloud.dev/blob/s3blob"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

func init() { driver.Register(s3blob.Scheme, connect) } //nolint:gochecknoinits // linking by import

// connection holds the configuration and the transport of a bucket.
type connection struct {
	driver.Versions

	bucket      string
	config      aws.Config
	environment environment
	transport   *http.Transport
	client      func(*s3.Options)
	options     s3blob.Options
}

func connect(ctx context.Context, t driver.Target) (driver.Connection, error) {
	c := &connection{bucket: t.Bucket}
	rest, err := c.read(t)
	if err != nil {
		return nil, err
	}
	if c.config, err = gcaws.V2ConfigFromURLParams(ctx, rest); err != nil {
		return nil, fmt.Errorf("read the AWS environment: %w", err)
	}
	if c.config.Region == "" {
		return nil, errors.New("no region: set state.storage.region or AWS_REGION; a server of your own names its own, often us-east-1")
	}
	c.options.RequestChecksumCalculation = c.config.RequestChecksumCalculation
	c.environment.settings, c.environment.deadline = rest, driver.CredentialTime
	c.config.Credentials = &c.environment
	if t.AccessKey != nil {
		c.config.Credentials = given(t)
	} else if err := c.environment.read(ctx); err != nil {
		return nil, fmt.Errorf("read the AWS environment: %w", err)
	}
	// Without this check, a program without credentials would retry many times before it reports that they are missing.
	if _, err := c.config.Credentials.Retrieve(ctx); err != nil {
		return nil, fmt.Errorf("no credentials: set state.storage.access_key and secret_key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: %w", err)
	}
	c.config.Logger = logging.Nop{} // errors are returned, so the log is not needed
	client, transport := httpClient(c.config.HTTPClient)
	client.Transport = c.Watch(transport)
	c.config.HTTPClient = client
	c.transport = transport
	return c, nil
}

// read takes the parameters of the URL that are options of the driver, and returns the parameters for the configuration
// of the SDK.
func (c *connection) read(t driver.Target) (url.Values, error) {
	rest := url.Values{}
	pathStyle, noTLS := false, false
	for name, values := range t.Query {
		var err error
		switch value := values[0]; name {
		case "use_path_style":
			pathStyle, err = strconv.ParseBool(value)
		case "disable_https":
			noTLS, err = strconv.ParseBool(value)
		case "ssetype":
			c.options.EncryptionType, err = encryption(value)
		case "kmskeyid":
			c.options.KMSEncryptionID = value
		default:
			rest.Set(name, value)
		}
		if err != nil {
			return nil, fmt.Errorf("parameter %s=%s of the URL: %w", name, values[0], err)
		}
	}
	if t.Endpoint != "" {
		rest.Set("endpoint", t.Endpoint)
	}
	if t.Region != "" {
		rest.Set("region", t.Region)
	}
	c.client = func(o *s3.Options) {
		o.UsePathStyle = pathStyle
		o.EndpointOptions.DisableHTTPS = noTLS
	}
	return rest, nil
}

func encryption(name string) (types.ServerSideEncryption, error) {
	all := types.ServerSideEncryption("").Values()
	for _, known := range all {
		if strings.EqualFold(string(known), name) {
			return known, nil
		}
	}
	return "", fmt.Errorf("want one of %v", all)
}

// httpClient returns our HTTP client, with the transport settings that the SDK read from the environment. It follows
// only the redirects 307 and 308, which keep the method of a request.
func httpClient(usual aws.HTTPClient) (*http.Client, *http.Transport) {
	t := driver.NewTransport()
	if b, ok := usual.(*awshttp.BuildableClient); ok {
		t = driver.Tune(b.GetTransport()) // includes the certificates of AWS_CA_BUNDLE
	}
	return &http.Client{Transport: t, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if s := r.Response.StatusCode; s == http.StatusTemporaryRedirect || s == http.StatusPermanentRedirect {
			return nil
		}
		return http.ErrUseLastResponse
	}}, t
}

// Bucket implements [driver.Connection].
func (c *connection) Bucket() (*blob.Bucket, error) {
	client := s3.NewFromConfig(c.config, c.client, func(o *s3.Options) {
		o.APIOptions = append(o.APIOptions, askOnce, alwaysAbort, skipHead)
	})
	return s3blob.OpenBucket(context.Background(), client, c.bucket, &c.options)
}

// askOnce disables the retries of an operation, except for a part of a large object. To repeat a part changes nothing
// that can be read, and to send all parts again because of one is expensive.
func askOnce(stack *middleware.Stack) error {
	if stack.ID() == "UploadPart" {
		return nil
	}
	once := retry.NewAttemptMiddleware(aws.NopRetryer{}, smithyhttp.RequestCloner)
	_, err := stack.Finalize.Swap(once.ID(), once)
	return err
}

// skipHead answers the HEAD by which the library checks an object before it deletes it: S3 bills that,
// and not the DELETE. Sheaf makes no other HEAD, and to delete an absent object is no error.
func skipHead(stack *middleware.Stack) error {
	if stack.ID() != "HeadObject" {
		return nil
	}
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("SkipHead", func(
		context.Context, middleware.InitializeInput, middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		return middleware.InitializeOutput{Result: &s3.HeadObjectOutput{}}, middleware.Metadata{}, nil
	}), middleware.Before)
}

// abortTime is how long a write that has failed waits for the server to drop its parts.
const abortTime = 2 * time.Second

// alwaysAbort lets the library abort an upload whose context has ended; its parts would else stay, unlisted and paid for. An error of
// the abort is dropped, since the library would return it in place of the server's answer to the upload.
func alwaysAbort(stack *middleware.Stack) error {
	if stack.ID() != "AbortMultipartUpload" {
		return nil
	}
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("AlwaysAbort", func(
		ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
		defer cancel()
		_, metadata, _ := next.HandleInitialize(ctx, in)
		return middleware.InitializeOutput{Result: &s3.AbortMultipartUploadOutput{}}, metadata, nil
	}), middleware.Before)
}

// BufferSize implements [driver.Connection]. Zero is the library's default.
func (c *connection) BufferSize() int { return 0 }

// IsArchived implements [driver.Connection].
func (c *connection) IsArchived(object *blob.ListObject) bool {
	var listed types.Object
	return object.As(&listed) && c.NoteClass(string(listed.StorageClass))
}

// Close implements [driver.Connection].
func (c *connection) Close() error {
	c.transport.CloseIdleConnections()
	return nil
}
