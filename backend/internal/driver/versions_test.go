package driver_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

func TestAnswersShowThatDeletedObjectsStay(t *testing.T) {
	for header, want := range map[[2]string]bool{
		{"x-amz-version-id", "3sL4kqtJ"}:        true,
		{"x-amz-version-id", "null"}:            false,
		{"x-ms-version-id", "2026-01-01"}:       true,
		{"x-ms-delete-type-permanent", "false"}: true,
		{"x-ms-delete-type-permanent", "true"}:  false,
		{"x-ms-version", "2025-01-05"}:          false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(header[0], header[1])
		}))
		var versions driver.Versions
		client := &http.Client{Transport: versions.Watch(server.Client().Transport)}
		answer, err := client.Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		server.Close()
		if got := versions.KeepsDeleted(); got != want {
			t.Errorf("%q: got %v, want %v", header, got, want)
		}
	}
}

// Cloudflare's R2 answers so.
func TestVersionInTheAnswerToAWriteShowsNothing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("x-amz-version-id", "7e60")
	}))
	defer server.Close()
	for method, want := range map[string]bool{"PUT": false, "POST": false, "HEAD": true, "DELETE": true} {
		var versions driver.Versions
		answer, err := versions.Watch(server.Client().Transport).RoundTrip(httptest.NewRequest(method, server.URL, nil))
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		if got := versions.KeepsDeleted(); got != want {
			t.Errorf("%s: got %v, want %v", method, got, want)
		}
	}
}

func TestAnswersShowThatObjectsGoAway(t *testing.T) {
	const date = `expiry-date="Wed, 03 Feb 2100 00:00:00 GMT", rule-id="month"`
	for header, want := range map[[2]string]struct{ expires, archives bool }{
		{"x-amz-expiration", date}:              {expires: true},
		{"x-amz-expiration", "NotImplemented"}:  {},
		{"x-amz-storage-class", "DEEP_ARCHIVE"}: {archives: true},
		{"x-amz-storage-class", "STANDARD_IA"}:  {},
		{"x-ms-error-code", "BlobArchived"}:     {archives: true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(header[0], header[1])
		}))
		var versions driver.Versions
		request := httptest.NewRequest(http.MethodGet, server.URL, nil)
		answer, err := versions.Watch(server.Client().Transport).RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		server.Close()
		if versions.Expires() != want.expires || versions.Archives() != want.archives {
			t.Errorf("%q: it expires: %v, archives: %v; want %+v", header, versions.Expires(), versions.Archives(), want)
		}
	}
}
