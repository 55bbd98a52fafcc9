package web_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
)

type (
	Note     struct{ Text string }
	write    struct{ Text string }
	discard  struct{}
	unlisted struct{ discard }
)

func (c write) Answer(_ *entity.Turn, n *Note) (int, error) {
	n.Text += c.Text
	return len(n.Text), nil
}
func (discard) Apply(t *entity.Turn, _ *Note) error { t.Delete(); return nil }

// notes returns the routes of an app of notes, and its view.
func notes(t *testing.T) (*http.ServeMux, *entity.Instance[struct{ Note *Note }]) {
	app := entity.NewApp[struct{ Note *Note }]("notes", entity.Answers[write](), entity.Applies[discard]())
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 2}}, app)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(context.Background()) })
	mux := http.NewServeMux()
	mux.Handle("POST /notes/{id}", web.Ask[write](in, web.Config[entity.Event]{}))
	mux.Handle("POST /nameless", web.Ask[write](in, web.Config[entity.Event]{}))
	mux.Handle("DELETE /notes/{id}", web.Tell[discard](in, web.Config[entity.Event]{}))
	mux.Handle("PUT /notes/{id}", web.Tell[unlisted](in, web.Config[entity.Event]{}))
	mux.Handle("GET /notes/{id}", web.States(in, func(n *Note) string { return n.Text }))
	return mux, in
}

func TestPageWatchesAnEntityAndConnectsAgain(t *testing.T) {
	browser := browsertest.Start(t)
	mux, _ := notes(t)
	mux.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `<!doctype html><p></p><script>
			new EventSource(%q).onmessage = e => document.querySelector("p").textContent = JSON.parse(e.data) ?? "no note"
		</script>`, "/notes/1")
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	defer server.CloseClientConnections()
	browser.Open(server.URL)
	browser.Await("p", "^no note$")
	for _, c := range []struct{ text, want string }{{"<b>é", "^<b>é$"}, {"!", "^<b>é!$"}} {
		r := httptest.NewRequest(http.MethodPost, "/notes/1", strings.NewReader(fmt.Sprintf(`{"Text": %q}`, c.text)))
		r.Header.Set("Content-Type", "application/json")
		mux.ServeHTTP(httptest.NewRecorder(), r)
		browser.Await("p", c.want)
		server.CloseClientConnections()
	}
}

func TestRoutesOfAnEntity(t *testing.T) {
	t.Parallel()
	mux, in := notes(t)
	server := httptest.NewServer(mux)
	defer server.Close()
	watch, err := server.Client().Get(server.URL + "/notes/a%2Fb")
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Body.Close()
	events := bufio.NewReader(watch.Body)
	for _, c := range []struct{ method, path, media, body, want, event string }{
		{"POST", "/notes/a%2Fb", "text/plain", `{"Text": "x"}`, "400 Content-Type", "null"},
		{"POST", "/notes/a%2Fb", "application/json", `{"Txt": "x"}`, "400 Txt", ""},
		{"POST", "/nameless", "application/json", `{}`, "400 {id}", ""},
		{"POST", "/notes/a%2Fb", "application/json", `{"Text": "1\n\ndata: 2"}`, "200 10", `"1\n\ndata: 2"`},
		{"POST", "/notes/a%2Fb", "application/json", `{"Text": "1\n\ndata: 2"}`, "200 10", ""},
		{"PUT", "/notes/a%2Fb", "", "", "501 unlisted", ""},
		{"DELETE", "/notes/a%2Fb", "", "", "204 ", "null"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(c.method, c.path, strings.NewReader(c.body))
		r.Header.Set("Content-Type", c.media)
		r.Header.Set(key, c.method)
		mux.ServeHTTP(w, r)
		if status, text, _ := strings.Cut(c.want, " "); fmt.Sprint(w.Code) != status || !strings.Contains(w.Body.String(), text) {
			t.Errorf("%+v: got %d %s", c, w.Code, w.Body)
		}
		if want := "data: " + c.event + "\n\n"; c.event != "" {
			got := make([]byte, len(want))
			if _, err := io.ReadFull(events, got); err != nil || string(got) != want {
				t.Fatalf("%+v: the watcher got %q, %v", c, got, err)
			}
		}
	}
	if err := in.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if rest, err := io.ReadAll(events); len(rest) > 0 || err != nil {
		t.Errorf("after the instance has ended, the watcher got %q, %v", rest, err)
	}
}
