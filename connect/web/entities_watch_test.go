package web_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/view"
)

func TestWatchIsNeverSilentForLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Millisecond) }) // the actor system ends a moment after Close
		app := entity.NewApp[struct{ Note *Note }]("notes", entity.Answers[write]())
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 2}}, app)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(context.Background())
		all, errView := view.Of(t.Context(), in, nil)
		p, errProducer := in.Producer(t.Context(), "writer")
		if err := errors.Join(errView, errProducer); err != nil {
			t.Fatal(err)
		}
		mux := http.NewServeMux()
		mux.Handle("GET /{id}", web.Watch(all, func(*Note) bool { return true }))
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

func TestWatchServesNoStateWhileItsViewDoesNotFollow(t *testing.T) {
	t.Parallel()
	type kinds struct{ Note *Note }
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Millisecond) }) // the actor system ends a moment after Close
		state := backend.Local(t.TempDir())
		state.VnodeCapacity = 2
		app := entity.NewApp[kinds]("notes", entity.Answers[write]())
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, app)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(context.Background())
		var faults *backendtest.Faults
		hooked := storehook.With(t.Context(), func(own backend.Objects) backend.Objects {
			faults = backendtest.NewFaults(own, 1)
			return faults
		})
		all, errView := view.Open(hooked, state, entity.ViewConfig[kinds]{})
		p, errProducer := in.Producer(t.Context(), "writer")
		if err := errors.Join(errView, errProducer); err != nil {
			t.Fatal(err)
		}
		defer all.Close()
		mux := http.NewServeMux()
		mux.Handle("GET /{id}", web.Watch(all, func(*Note) bool { return true }))
		ctx, leave := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		connect := func() *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			clients.Go(func() { mux.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/a", nil)) })
			<-time.After(time.Minute)
			return w
		}

		// One client connects before the view loses its store, and one after the entity was written meanwhile.
		early := connect()
		outage := faults.Add(backendtest.Rule{})
		if _, err := entity.Ask(ctx, p, "a", write{"x"}); err != nil {
			t.Error(err)
		}
		<-time.After(time.Minute)
		late := connect()
		faults.Remove(outage)
		<-time.After(time.Minute)
		leave()
		clients.Wait()

		const recovery = "event: error\ndata: the state is not up to date\n\ndata: true\n\n"
		for w, want := range map[*httptest.ResponseRecorder]string{early: "data: null\n\n" + recovery, late: recovery} {
			if got := strings.ReplaceAll(w.Body.String(), ":\n\n", ""); w.Code != http.StatusOK || got != want {
				t.Errorf("got %d and %q, want 200 and %q", w.Code, got, want)
			}
		}
	})
}
