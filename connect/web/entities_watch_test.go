package web_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

func TestStatesIsNeverSilentForLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Millisecond) }) // the actor system ends a moment after Close
		app := entity.NewApp[struct{ Note *Note }]("notes", entity.Answers[write]())
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 2}}, app)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(context.Background())
		p, err := in.Producer(t.Context(), "writer")
		if err != nil {
			t.Fatal(err)
		}
		mux := http.NewServeMux()
		mux.Handle("GET /{id}", web.States(in, func(*Note) bool { return true }))
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		head := httptest.NewRecorder()
		mux.ServeHTTP(head, httptest.NewRequestWithContext(ctx, http.MethodHead, "/a", nil))
		if ctx.Err() != nil || head.Header().Get("Content-Type") != "text/event-stream" {
			t.Errorf("HEAD: got %v and %v, want the headers at once, since its client uses the connection again", head.Header(), ctx.Err())
		}

		ctx, cancel = context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		go func() {
			for ctx.Err() == nil {
				select {
				case <-time.After(3 * time.Second):
					_, _ = entity.Ask(ctx, p, "a", write{"x"}) // changes nothing that is shown
				case <-ctx.Done():
				}
			}
		}()
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/a", nil))
		if want := "data: null\n\ndata: true\n\n:\n\n:\n\n"; w.Body.String() != want {
			t.Errorf("got %q, want %q", w.Body, want)
		}
	})
}
