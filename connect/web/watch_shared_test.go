package web_test

import (
	"context"
	"log"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

// watchedNote is a note with a route that watches it, in virtual time.
type watchedNote struct {
	t       *testing.T
	writer  *sheaf.Producer[string, entity.Event]
	in      *entity.Instance[struct{ Note *Note }]
	handler http.Handler
	clients sync.WaitGroup
	logged  strings.Builder
}

func watchNote(t *testing.T, show func(*Note) int) *watchedNote {
	t.Cleanup(func() { <-time.After(time.Millisecond) }) // the actor system ends a moment after Close
	app := entity.NewApp[struct{ Note *Note }]("notes", entity.Answers[write]())
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 2}}, app)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(context.Background()) })
	n := &watchedNote{t: t, in: in}
	n.writer, err = in.Producer(t.Context(), "writer")
	if err != nil {
		t.Fatal(err)
	}
	n.handler = web.States(in, show)
	return n
}

func (n *watchedNote) write(text string) {
	_, err := entity.Ask(n.t.Context(), n.writer, "a", write{text})
	if err != nil {
		n.t.Fatal(err)
	}
	<-time.After(time.Second)
}

// connect adds some clients, whose responses may be read after end.
func (n *watchedNote) connect(clients int) (responses []*httptest.ResponseRecorder) {
	server := &http.Server{ErrorLog: log.New(&n.logged, "", 0)}
	ctx := context.WithValue(n.t.Context(), http.ServerContextKey, server)
	for range clients {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/a", nil)
		r.SetPathValue("id", "a")
		responses = append(responses, w)
		n.clients.Go(func() { n.handler.ServeHTTP(w, r) })
	}
	synctest.Wait()
	return responses
}

func (n *watchedNote) end() {
	_ = n.in.Close(context.Background())
	n.clients.Wait()
}

// It measures the memory of the process, and so runs alone.
func TestWatchersShareAStateAndItsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, size = 200, 400_000
		var calls atomic.Int64
		n := watchNote(t, func(note *Note) int {
			calls.Add(1)
			return len(note.Text)
		})
		n.write(strings.Repeat("x", size))
		responses := n.connect(clients)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		n.write("y")
		runtime.ReadMemStats(&after)
		if copies := (after.TotalAlloc - before.TotalAlloc) / size; copies > clients/2 || calls.Load() != 2 {
			t.Errorf("one change allocates %d times the state, and two states took %d calls", copies, calls.Load())
		}
		n.connect(1)
		if calls.Load() != 3 {
			t.Error("a client that came later got an old event")
		}
		n.end()
		for _, w := range responses {
			if want := "data: 400000\n\ndata: 400001\n\n"; w.Body.String() != want {
				t.Fatalf("got %q, want %q", w.Body, want)
			}
		}
	})
}

func TestPanicOfShowCostsItsClientsOneState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := watchNote(t, func(note *Note) int { return int(note.Text[2]) })
		responses := n.connect(3)
		for _, text := range []string{"a", "b", "c"} {
			n.write(text)
		}
		n.end()
		for _, w := range responses {
			want := "data: null\n\nevent: error\ndata: the state cannot be encoded as JSON\n\ndata: 99\n\n"
			if w.Body.String() != want {
				t.Errorf("got %q, want %q", w.Body, want)
			}
		}
		if got := n.logged.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "out of range") {
			t.Errorf("the log has %q, want one line with the reason", got)
		}
	})
}
