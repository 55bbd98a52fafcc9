package web_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
)

// closingOnce is a listener that may be closed twice, as real ones.
type closingOnce struct {
	pipes
	once sync.Once
}

func (l *closingOnce) Close() error {
	l.once.Do(func() { _ = l.pipes.Close() })
	return nil
}

func TestShutdownEndsWatchesAndTellsWaitingClientsToRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		state := backend.Disk(t.TempDir())
		s := openShop(t.Context(), t, state)
		listener := &closingOnce{pipes: make(pipes)}
		dial := func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			listener.pipes <- far
			return near, nil
		}
		client := &http.Client{Transport: &http.Transport{DialContext: dial}}
		defer client.CloseIdleConnections()
		running, stop := context.WithCancel(t.Context())
		served := make(chan error)
		go func() { served <- web.Serve(running, &http.Server{Handler: s.mux}, listener, 3*time.Second) }()

		began := time.Now()
		var clients sync.WaitGroup
		request := func(method, path, body, want string) {
			r, _ := http.NewRequest(method, "http://shop.test"+path, strings.NewReader(body))
			r.Header = http.Header{"Content-Type": {"application/json"}, "Session": {"ann@acme"}, key: {"a"}}
			clients.Go(func() {
				response, err := client.Do(r)
				if err != nil {
					t.Errorf("%s: %v", path, err)
					return
				}
				defer response.Body.Close()
				_, err = io.ReadAll(response.Body)
				after := time.Since(began).Round(time.Second)
				got := fmt.Sprintf("%d %q after %v", response.StatusCode, response.Header.Get("Retry-After"), after)
				if got != want || err != nil {
					t.Errorf("%s: got %s, %v, want %s", path, got, err, want)
				}
			})
		}
		request("POST", "/mishaps/1", `{"Does":"sleep"}`, `204 "" after 10s`)
		request("GET", "/carts/1/items", "", `200 "" after 8s`)
		<-time.After(5 * time.Second)
		request("POST", "/mishaps/2", `{"Does":"sleep"}`, `503 "1" after 11s`)
		stalled, _ := dial(t.Context(), "", "")
		defer stalled.Close()
		_, _ = io.WriteString(stalled, "GET /carts/1/items HTTP/1.1\r\nHost: a\r\nSession: a@b\r\n\r\n") // and never reads
		<-time.After(3 * time.Second)

		stop()
		if err := errors.Join(<-served, s.in.Close(t.Context())); err != nil || time.Since(began) > 14*time.Second {
			t.Errorf("the shutdown has ended after %v with %v", time.Since(began), err)
		}
		clients.Wait()

		s = openShop(t.Context(), t, state)
		s.want(s.do("POST /mishaps/2", `{"Does":"sleep"}`, key, "a"), 204, "")
		s.want(s.do("GET /carts/2", ""), 200, `"Items":["slept"]`)
	})
}

func TestClientThatLeavesBeforeItsRejectionDoesNotFailClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s.want(s.doWithin(soon, "POST /mishaps/1", `{"Does":"sleep and refuse"}`), 504, "unknown")
		<-time.After(time.Minute)
		if n := s.in.Status().Rejected.Count; n != 1 {
			t.Errorf("the status counts %d rejected events, want 1", n)
		}
		if err := s.in.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
