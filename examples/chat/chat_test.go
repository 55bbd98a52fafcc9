package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

func TestHistoryComesInPages(t *testing.T) {
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, newApp())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close(context.Background())
	if err := entity.Tell(t.Context(), in, "a", post{"ann", " \n"}); sheaf.Refusal(err) == nil {
		t.Errorf("an empty message: got %v, want a refusal", err)
	}
	for range 52 {
		if err := entity.Tell(t.Context(), in, "a", post{"ann", "hello"}); err != nil {
			t.Fatal(err)
		}
	}

	handler, _ := routes(t.Context(), in)
	for path, want := range map[string]string{
		"a/messages?backward=true":          "200: 52 to 3, more: true",
		"a/messages?backward=true&after=3":  "200: 2 to 1, more: false",
		"a/messages?backward=true&after=51": "200: 50 to 1, more: false",
		"a/messages?backward=true&after=x":  "400",
		"b/messages":                        "200",
	} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/rooms/"+path, nil))
		var page struct {
			Rows []shown
			Next string
		}
		err := json.Unmarshal(w.Body.Bytes(), &page)
		got := fmt.Sprint(w.Code)
		if all := page.Rows; len(all) > 0 {
			got += fmt.Sprintf(": %d to %d, more: %t", all[0].Number, all[len(all)-1].Number, page.Next != "")
		}
		if got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", path, got, err, want)
		}
	}
}
