package storetool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

const (
	// requestTime ends a request that hangs. By default a route answers after 30 seconds at the latest.
	requestTime     = 45 * time.Second
	largestResponse = 1 << 20
)

// route is a handler of package web in a running program.
type route struct {
	url      string
	header   http.Header
	patience time.Duration
	client   http.Client
	reached  bool // a request has had a connection
}

func newRoute(address string, patience time.Duration) (*route, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	at, err := url.Parse(address)
	if err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" {
		return nil, errors.New("want the --url of a route, such as http://127.0.0.1:8080/events")
	}
	r := &route{url: at.String(), patience: patience}
	r.client.Timeout = requestTime
	r.client.CheckRedirect = func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // it would take the headers elsewhere, or turn into a GET
	}
	return r, nil
}

// reply is the outcome of one request.
type reply struct {
	outcome outcome
	reason  string
	passes  bool // another request may have another outcome
}

// deliver sends an event until its outcome is known, or the patience has run out.
func (r *route) deliver(ctx context.Context, key string, event []byte) (_ outcome, reason string) {
	ctx, cancel := context.WithTimeout(ctx, r.patience)
	defer cancel()
	pauses := backoff.ForIO()
	unsure := false
	for {
		got := r.post(ctx, key, event)
		if got.outcome == counted || got.outcome == refused {
			return got.outcome, got.reason
		}
		unsure = unsure || got.outcome == unknown // only the update's outcome tells what that request did
		if got.passes && pauses.Wait(ctx) == nil {
			continue
		}
		if unsure {
			return unknown, got.reason
		}
		return got.outcome, got.reason
	}
}

func (r *route) post(ctx context.Context, key string, event []byte) reply {
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	ctx = httptrace.WithClientTrace(ctx, trace)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url, bytes.NewReader(event))
	if err != nil {
		return reply{unsent, withoutURL(err), false}
	}
	request.GetBody = nil // or net/http repeats a request with a key, and hides that its first try may count
	request.Header = r.header.Clone()
	request.Header.Set(keyHeader, key)
	request.Header.Set("Content-Type", "application/json")
	if event[0] == '[' {
		request.Header.Set("Content-Type", "application/x-ndjson") // or it could stand for several events
	}
	response, err := r.client.Do(request)
	if err != nil && !connected.Load() {
		return reply{unsent, withoutURL(err), r.reached} // a wrong address is not worth waiting for
	}
	r.reached = true
	if err != nil {
		return reply{unknown, withoutURL(err), true}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, largestResponse))
	if err != nil {
		return reply{unknown, err.Error(), true}
	}
	media, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	return replyOf(response.StatusCode, media, body)
}

// withoutURL returns the text of an error without the URL, which may hold a secret.
func withoutURL(err error) string {
	if request, is := errors.AsType[*url.Error](err); is {
		return request.Err.Error()
	}
	return err.Error()
}

// webProblem is an error as package web writes it.
type webProblem struct {
	Status int
	Code   string
	Detail string
	ID     string
}

// problemIn returns the problem in a response; the zero value if it has none.
func problemIn(status int, media string, body []byte) (p webProblem) {
	var list []webProblem
	switch {
	case media == "application/problem+json" && json.Unmarshal(body, &p) == nil:
		return p
	case status == http.StatusMultiStatus && json.Unmarshal(body, &list) == nil && len(list) == 1:
		return list[0]
	}
	return webProblem{}
}

// replyOf reads a response. A program may give a refusal any status, so the code of a problem comes
// first. The body of any other server is not shown, since it may quote the headers.
func replyOf(status int, media string, body []byte) reply {
	p := problemIn(status, media, body)
	named := strings.TrimSpace(fmt.Sprint("status ", status, " ", http.StatusText(status)))
	tooLarge := status == http.StatusRequestEntityTooLarge
	switch {
	case p.Code == "refused" && p.ID != "":
		return reply{refused, "the program's log has the reason under the id " + p.ID, false}
	case p.Code == "refused":
		return reply{refused, p.Detail, false}
	case p.Code == "fault":
		return reply{refused, "the program has failed, and its log has the reason under the id " + p.ID, false}
	case p.Code == "key_reused":
		return reply{invalid, "it was sent before with other bytes, or to another path, and may have counted then: " +
			"if it has not, send its event as a line of its own", false}
	case p.Code == "invalid" && (status == http.StatusBadRequest || tooLarge):
		return reply{invalid, p.Detail, false}
	case p.Code == "unavailable":
		return reply{unsent, named, true}
	case p.Code == "bad_answer", status == http.StatusNoContent, status == http.StatusOK && media == "application/json":
		return reply{outcome: counted}
	case tooLarge:
		return reply{invalid, named, false}
	case status == http.StatusTooManyRequests:
		return reply{unsent, named, true}
	case status >= http.StatusInternalServerError || status == http.StatusRequestTimeout:
		return reply{unknown, named, true}
	case status < http.StatusMultipleChoices:
		return reply{unknown, named + ", but no response of web.Events: check --url", false}
	}
	return reply{unsent, named + ": check --url and --header-file", false}
}
