package main

import (
	"context"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
)

func TestPageShowsThePointersOfOthers(t *testing.T) {
	ann := browsertest.Start(t)
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, newApp())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close(context.Background())
	handler, _ := routes(t.Context(), in)
	server := httptest.NewServer(handler)
	defer server.Close()

	const name = `<img src=x onerror="throw 1">`
	other := ann.NewTab()
	ann.Open(server.URL + "#Ann")
	other.Open(server.URL + "#" + url.PathEscape(name))
	ann.Await("#count", "2 here")

	// A page may show values far faster than the server would take them.
	other.Eval(`(() => {
		for (let n = 1; n <= 5000; n++) onpointermove({clientX: innerWidth * n / 20000, clientY: innerHeight / 2});
	})()`)
	ann.Await(`#cursors [style*="left: 25%; top: 50%"]`, "^"+regexp.QuoteMeta(name)+"$")
	ann.Photograph("cursors")
	other.Await("#cursors", "^$")
	other.WantNoErrors()

	other.Close()
	ann.Await("#count", "1 here")
	ann.Await("#cursors", "^$")

	refused := ann.NewTab()
	refused.Open(server.URL + "#" + strings.Repeat("n", 41))
	refused.Await("#problem", "give a name")
	ann.WantNoErrors()
}
