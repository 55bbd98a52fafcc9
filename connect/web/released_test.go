package web_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedPositionsContinue opens the store that each release left at a crash. A client repeats all its requests with
// their keys, and the webhook repeats a message that its receiver has. Both count once only if the keys stay the same.
func TestReleasedPositionsContinue(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name: "http", Virtual: true,
		Write: func(t *testing.T, dir string) {
			var hook releasedReceiver
			releasedConnector(t, &hook, 0).Write(t, dir)
			text, err := json.MarshalIndent(hook.taken, "", "\t")
			releasetest.Must(t, err)
			releasetest.Must(t, os.WriteFile(filepath.Join(dir, "receiver.json"), append(text, '\n'), 0o666))
		},
		Continue: func(t *testing.T, dir, _ string) {
			var hook releasedReceiver
			text, err := os.ReadFile(filepath.Join(dir, "receiver.json"))
			releasetest.Must(t, err)
			releasetest.Must(t, json.Unmarshal(text, &hook.taken))
			releasedConnector(t, &hook, releasetest.Appended).Continue(t, dir)
			if hook.repeated == 0 {
				t.Error("the webhook repeated no message, so its keys were not compared")
			}
		},
	}.Run(t)
}

// releasedConnector returns a client that has sent the numbers up to last, and sends them again to each new instance.
func releasedConnector(t *testing.T, hook *releasedReceiver, last int) releasetest.Connector {
	var (
		instance *releasetest.Instance
		handler  http.Handler
	)
	send := func(n int) {
		r := httptest.NewRequest(http.MethodPost, "/numbers?from=test", strings.NewReader(fmt.Sprint(n)))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", fmt.Sprintf(`"request-%d"`, n))
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		if want := fmt.Sprintln((n + 1) / 2); w.Code != http.StatusOK || w.Body.String() != want {
			t.Fatalf("request %d: got %d %q, want 200 %q", n, w.Code, w.Body, want)
		}
	}
	return releasetest.Connector{
		Append: func(n int) {
			last = n
			select {
			case <-instance.Done(): // the client gets no response
			default:
				send(n)
			}
		},
		Attach: func(in *releasetest.Instance) {
			config := web.Config[int]{Keep: 24 * time.Hour, Caller: func(*http.Request) string { return "ann" }}
			instance, handler = in, web.Questions[int](in, config)
			for n := 1; n <= last; n++ {
				send(n)
			}
		},
		Sink: func() sheaf.Sink[int] {
			sink, err := web.NewWebhook("http://receiver.example/hook", web.WebhookConfig[int]{Client: &http.Client{Transport: hook}})
			releasetest.Must(t, err)
			return sink
		},
		Taken: hook.numbers,
	}
}

// releasedReceiver stands for the network and the receiver of a webhook. It takes each Idempotency-Key once.
type releasedReceiver struct {
	mu       sync.Mutex // guards the fields below
	taken    []releasedCall
	repeated int
}

type releasedCall struct {
	Key    string
	Number int
}

func (h *releasedReceiver) RoundTrip(r *http.Request) (*http.Response, error) {
	defer r.Body.Close()
	call := releasedCall{Key: r.Header.Get("Idempotency-Key")}
	if err := json.NewDecoder(r.Body).Decode(&call.Number); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.ContainsFunc(h.taken, func(c releasedCall) bool { return c.Key == call.Key }) {
		h.repeated++
	} else {
		h.taken = append(h.taken, call)
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func (h *releasedReceiver) numbers() (all []int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, call := range h.taken {
		all = append(all, call.Number)
	}
	return all
}
