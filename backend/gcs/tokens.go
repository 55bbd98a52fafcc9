package gcs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

// credentials finds credentials that request their tokens with ctx. Google's library keeps that context for ever, so they are found
// anew for each token. That also lets a key be replaced while the program runs.
type credentials func(ctx context.Context) (*google.Credentials, error)

// errNoToken says that the same credentials would fail again.
var errNoToken = errors.New("the credentials give no token")

// authorized adds an access token to requests. Unlike with oauth2.Transport, no request waits for one beyond its deadline.
type authorized struct {
	base  http.RoundTripper
	find  credentials
	turn  chan struct{} // full while a request gets a new token
	token atomic.Pointer[oauth2.Token]
}

// RoundTrip implements [http.RoundTripper].
func (a *authorized) RoundTrip(r *http.Request) (*http.Response, error) {
	token, err := a.valid(r.Context())
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, fmt.Errorf("get an access token: %w", err)
	}
	r = r.Clone(r.Context())
	token.SetAuthHeader(r)
	answer, err := a.base.RoundTrip(r)
	if err == nil && answer.StatusCode == http.StatusUnauthorized { // revoked before its time
		a.token.CompareAndSwap(token, nil)
	}
	return answer, err
}

// valid returns a token that has not expired.
func (a *authorized) valid(ctx context.Context) (*oauth2.Token, error) {
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if token := a.token.Load(); token.Valid() {
		return token, nil
	}
	ctx, cancel := context.WithTimeout(ctx, driver.CredentialTime)
	defer cancel()
	var token *oauth2.Token
	done := make(chan error, 1)
	go func() { // the library asks for the machine's account without a context, and then ends by its own time-outs
		var err error
		token, err = a.fetch(ctx)
		done <- err
	}()
	select {
	case err := <-done:
		a.token.Store(token)
		return token, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (a *authorized) fetch(ctx context.Context) (*oauth2.Token, error) {
	through := &exchange{ctx: ctx, base: a.base}
	found, err := a.find(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: through}))
	if err != nil {
		return nil, err
	}
	token, err := found.TokenSource.Token()
	if err != nil && ctx.Err() == nil && found.JSON != nil && !through.mayPass { // the machine's account has no JSON, and its own client
		return nil, fmt.Errorf("%w: %w", errNoToken, err)
	}
	return token, err
}

// exchange carries the requests for one token. The library sends some without a context, and keeps only the text of their errors.
type exchange struct {
	ctx     context.Context
	base    http.RoundTripper
	mayPass bool // a request was sent, and the last one was not refused
}

// RoundTrip implements [http.RoundTripper].
func (e *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := e.base.RoundTrip(r.WithContext(e.ctx))
	if err != nil {
		e.mayPass = driver.OfConnection(err) != driver.Refused
		return nil, err
	}
	e.mayPass = driver.OfStatus(answer.StatusCode) != driver.Refused
	return answer, nil
}
