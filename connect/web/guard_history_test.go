package web_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

func TestHistoryNamesTheUserOfAHook(t *testing.T) {
	t.Parallel()
	app := entity.NewApp[struct{ Note *Note }]("notes", entity.Answers[write](), entity.DetailedHistory(5, time.Hour))
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 2}}, app)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close(context.Background())
	asAnn := func(*http.Request, *string, any) (string, error) { return "ann@acme", nil }
	mux := http.NewServeMux()
	mux.Handle("PUT /{id}", web.Guard(web.Ask[write](in, web.Config[entity.Event]{}), asAnn))
	mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, "/a", strings.NewReader(`{"Text": "x"}`)))

	lines, err := entity.HistoryOf[Note](t.Context(), in, "a")
	if err != nil || len(lines) != 1 || lines[0].User != "ann@acme" {
		t.Errorf("got %+v and %v, want one line of ann@acme", lines, err)
	}
}
