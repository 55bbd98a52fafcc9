package s3

import (
	"context"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go/middleware"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

// given reads the credentials of the config anew for each request, so that they can be replaced while the program runs.
func given(t driver.Target) aws.CredentialsProvider {
	return aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		c := aws.Credentials{Source: "state.storage"}
		for field, secret := range map[*string]func() (string, error){
			&c.AccessKeyID: t.AccessKey, &c.SecretAccessKey: t.SecretKey, &c.SessionToken: t.SessionToken,
		} {
			if secret == nil {
				continue
			}
			value, err := secret()
			if err != nil {
				return aws.Credentials{}, err
			}
			*field = value
		}
		return c, nil
	})
}

// environment holds the credentials of the AWS environment. The SDK reads a file of them only once, so they are read
// again after the server has refused a request.
type environment struct {
	settings url.Values
	deadline time.Duration // of one request for credentials
	found    atomic.Pointer[aws.Config]
	refused  atomic.Bool
}

// Retrieve implements [aws.CredentialsProvider].
func (e *environment) Retrieve(ctx context.Context) (aws.Credentials, error) {
	if e.refused.Swap(false) {
		_ = e.read(ctx) // the former ones stay
	}
	return e.found.Load().Credentials.Retrieve(ctx)
}

// read finds the source of the credentials. The SDK renews them without the deadline of the request that needs them, and all later
// requests wait for that renewal. So it needs a deadline of its own.
func (e *environment) read(ctx context.Context) error {
	found, err := config.LoadDefaultConfig(ctx,
		config.WithRegion(e.settings.Get("region")), config.WithSharedConfigProfile(e.settings.Get("profile")),
		config.WithAPIOptions([]func(*middleware.Stack) error{func(stack *middleware.Stack) error {
			return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("Deadline", e.inTime), middleware.Before)
		}}))
	if err == nil {
		e.found.Store(&found)
	}
	return err
}

func (e *environment) inTime(
	ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
) (middleware.InitializeOutput, middleware.Metadata, error) {
	ctx, cancel := context.WithTimeout(ctx, e.deadline)
	defer cancel()
	return next.HandleInitialize(ctx, in)
}
