package live

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/monitor"
)

// Routes lists how the handlers of packages monitor and connect/web respond to each kind of request.
func Routes(ctx context.Context) (surface.Facts, error) {
	facts := surface.Facts{}
	err := errors.Join(
		addEntityRoutes(ctx, facts), addGuardedRoutes(ctx, facts),
		addOperatorRoutes(ctx, facts), addHoldRoutes(ctx, facts), addSignalRoutes(ctx, facts))
	if err != nil {
		return nil, err
	}
	return facts, withInstance(ctx, func(in *instance) error {
		var (
			shown     = site{facts, "monitor", monitor.Handler(in, monitor.Options{States: true}), statusFields()}
			hidden    = site{facts, "monitor without States", monitor.Handler(in, monitor.Options{}), nil}
			questions = site{facts, "web.Questions", web.Questions[int64](in, web.Config[deposit]{MaxBody: 200}), nil}
			events    = site{facts, "web.Events", web.Events(in, web.Config[deposit]{}), nil}
			keyed     = site{facts, "web.Events with RequireKey", web.Events(in, web.Config[deposit]{RequireKey: true}), nil}
			mistyped  = site{facts, "web.Questions of another type", web.Questions[string](in, web.Config[deposit]{}), nil}
		)
		one := posts()[:1]
		err := errors.Join(
			shown.add(ctx, gets("", "healthz", "readyz", "metrics", "status", "overview", "state?key=ann", "state?key=nobody", "state")),
			shown.add(ctx, []request{{name: "HEAD healthz", method: http.MethodHead, path: "healthz"}}),
			hidden.add(ctx, gets("state?key=ann")),
			questions.add(ctx, posts()), events.add(ctx, posts()), keyed.add(ctx, one), mistyped.add(ctx, one),
		)
		stop(in)
		shown.name, events.name = "monitor after the end", "web.Events after the end"
		return errors.Join(err, shown.add(ctx, gets("healthz", "readyz")), events.add(ctx, one))
	})
}

// statusFields lists the parts of a status and of an overview whose JSON does not follow from the Go API.
func statusFields() []string { return []string{"Problems", "Problems[]", "Findings", "Findings[]"} }

// request is a kind of request. Its name is part of the facts.
type request struct {
	name, method, path string
	media, key, body   string
}

func gets(paths ...string) (all []request) {
	for _, path := range paths {
		all = append(all, request{name: "GET /" + path, method: http.MethodGet, path: path})
	}
	return all
}

// posts returns the requests that send events. Their order matters, since some repeat a key.
func posts() []request {
	const (
		good, silent, refused = `{"account":"bob","cents":1}`, `{"account":"bob","cents":0}`, `{"account":"bob","cents":-1}`
		post, media           = http.MethodPost, "application/json"
	)
	return []request{
		{name: "POST an event", method: post, media: media, body: good},
		{name: "PUT an event", method: http.MethodPut, media: media, body: good},
		{name: "PATCH an event", method: http.MethodPatch, media: media, body: good},
		{name: "DELETE an event", method: http.MethodDelete, media: media, body: good},
		{name: "GET", method: http.MethodGet},
		{name: "POST an event without an answer", method: post, media: media, body: silent},
		{name: "POST a refused event", method: post, media: media, body: refused},
		{name: "POST an array", method: post, media: media, body: "[" + good + "," + good + "]"},
		{name: "POST an array with a refused event", method: post, media: media, body: "[" + good + "," + refused + "]"},
		{name: "POST application/x-ndjson", method: post, media: "application/x-ndjson", body: good + "\n" + good},
		{name: "POST application/jsonl", method: post, media: "application/jsonl", body: good + "\n" + good},
		{name: "POST a type with +json", method: post, media: "application/deposit+json", body: good},
		{name: "POST text/plain", method: post, media: "text/plain", body: good},
		{name: "POST an unknown field", method: post, media: media, body: `{"acount":"bob"}`},
		{name: "POST 300 bytes", method: post, media: media, body: fmt.Sprintf("%300s", good)},
		{name: "POST with a key", method: post, media: media, key: "first", body: good},
		{name: "POST with that key again", method: post, media: media, key: "first", body: good},
		{name: "POST with that key and another event", method: post, media: media, key: "first", body: silent},
	}
}

// site is a handler with the name that it has in the facts.
type site struct {
	facts   surface.Facts
	name    string
	handler http.Handler
	within  []string // see shape
}

// add makes requests, and adds the status, the type and the fields of each response.
func (s site) add(ctx context.Context, requests []request) error {
	for _, r := range requests {
		subject, response := s.name+" "+r.name, s.serve(ctx, r)
		media, _, _ := mime.ParseMediaType(response.Header().Get("Content-Type")) // empty without a body
		description := fmt.Sprint(response.Code, " ", media)
		if media == "application/problem+json" {
			var problem struct{ Code string }
			if err := json.Unmarshal(response.Body.Bytes(), &problem); err != nil {
				return fmt.Errorf("%s: %w", subject, err)
			}
			description += " " + problem.Code
		}
		s.facts["route "+subject] = strings.TrimSpace(description)
		for _, header := range []string{"Allow", "Retry-After"} {
			if response.Header().Get(header) != "" {
				s.facts["header "+subject+" "+header] = ""
			}
		}
		if strings.HasSuffix(media, "json") {
			if err := (shape{s.facts, "json " + subject, s.within}).addAll(response.Body.Bytes()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s site) serve(ctx context.Context, r request) *httptest.ResponseRecorder {
	made := httptest.NewRequestWithContext(ctx, r.method, "/sheaf/"+r.path, strings.NewReader(r.body))
	if r.media != "" {
		made.Header.Set("Content-Type", r.media)
	}
	if r.key != "" {
		made.Header.Set("Idempotency-Key", s.name+" "+r.key)
	}
	response := httptest.NewRecorder()
	s.handler.ServeHTTP(response, made)
	return response
}
