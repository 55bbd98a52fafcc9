package web_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
)

func TestTryThatIsNotTakenDoesNotDenyAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := list(t, backend.Config{})
		h := web.Events(in, web.Config[int]{})
		post(t, h, "1", "204", key, "a")
		for id, want := range map[string]int{"a": http.StatusServiceUnavailable, "": http.StatusBadRequest} {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", iotest.ErrReader(io.ErrUnexpectedEOF))
			if id != "" {
				r.Header.Set(key, id)
			}
			if h.ServeHTTP(w, r); w.Code != want {
				t.Errorf("a broken body with the key %q: got %d, want %d", id, w.Code, want)
			}
		}
		later := web.Config[int]{Decode: func(*http.Request, []byte) (int, error) { return 0, sheaf.ErrTryAgain }}
		const detail = `"detail":"this attempt was not applied, but an earlier one may have been`
		post(t, web.Events(in, later), "1", `503 {"status":503,"code":"unavailable",`+detail, key, "a")
	})
}

func TestUnknownOutcomeGoesBeforeABadAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, err := sheaf.Open(t.Context(), sheaf.Config{}, sheaf.App[int, int, int]{
			Name: "answers", KeyOf: func(n int) int { return n },
			Update: func(t *sheaf.Turn, _ *int, n int) error {
				if sheaf.Answer(t, "no number"); n < 0 {
					return sheaf.ErrMayCount
				}
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		h := web.Questions[int](in, web.Config[int]{})
		post(t, h, "[1,-1]", `503 {"status":503,"code":"unknown"`, key, "a")
		post(t, h, "[1,-1]", `504 {"status":504,"code":"unknown"`)
		if err := in.Close(t.Context()); err != nil {
			t.Error(err)
		}
		<-time.After(time.Millisecond)
	})
}

// muted is a connection that loses what is written to it, once it is told to.
type muted struct {
	net.Conn
	is *atomic.Bool
}

func (m muted) Write(b []byte) (int, error) {
	if m.is.Load() {
		return len(b), nil
	}
	return m.Conn.Write(b)
}

// pipes is a listener for connections in memory.
type pipes chan net.Conn

func (p pipes) Close() error { close(p); return nil }
func (pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p pipes) Accept() (net.Conn, error) {
	if conn, open := <-p; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// TestWebhookReplacesASilentConnection uses HTTP/2, where a request that times out leaves its connection in use.
func TestWebhookReplacesASilentConnection(t *testing.T) {
	defer func(usual http.RoundTripper) { http.DefaultTransport = usual }(http.DefaultTransport)
	synctest.Test(t, func(t *testing.T) {
		var (
			protocols http.Protocols
			newest    atomic.Pointer[atomic.Bool]
		)
		protocols.SetUnencryptedHTTP2(true)
		listener := make(pipes)
		server := &http.Server{Protocols: &protocols, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		go func() { _ = server.Serve(listener) }()
		defer server.Close()
		http.DefaultTransport = &http.Transport{
			Protocols: &protocols,
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				listener <- far
				newest.Store(new(atomic.Bool))
				return muted{near, newest.Load()}, nil
			},
		}
		hook, err := web.NewWebhook("http://receiver.test", web.WebhookConfig[int]{})
		if err != nil {
			t.Fatal(err)
		}
		var outcomes []string
		for range 4 {
			m := sheaf.Messages[int]{
				Output: fmt.Sprint(len(outcomes)),
				All:    []sheaf.Message[int]{{Position: sheaf.MessagePosition{Epoch: 1}}},
			}
			outcomes = append(outcomes, fmt.Sprint(hook.Emit(t.Context(), m) == nil))
			if len(outcomes) == 1 {
				newest.Load().Store(true)
			}
		}
		if got := strings.Join(outcomes, " "); got != "true false false true" {
			t.Errorf("the messages were delivered: %s, want all but two after the connection died", got)
		}
	})
}
