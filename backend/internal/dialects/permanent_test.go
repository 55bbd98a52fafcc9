package dialects_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

// unprobed opens a store without a request.
func unprobed(t *testing.T, c backend.Config) *backend.Store {
	t.Helper()
	store, err := c.OpenReader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

func serve(t *testing.T, handle http.HandlerFunc) string {
	h := httptest.NewServer(handle)
	t.Cleanup(h.Close)
	return h.URL
}

// wantRefused checks that a write and a read fail for a reason, and that only a try that ran out of time is repeated.
func wantRefused(t *testing.T, store *backend.Store, reason string) {
	t.Helper()
	_, read := store.Objects().Get(t.Context(), "k", backend.Range{})
	for _, err := range []error{read, store.Objects().Put(t.Context(), "k", []byte("x"))} {
		if asked := store.Requests(); !is(err, errAny) || !strings.Contains(err.Error(), reason) || asked.Total().Repeated > asked.TimedOut {
			t.Errorf("got %v after %+v, want %q at the first try", err, asked.Total(), reason)
		}
	}
}

func TestPermanentErrorsAreNotRepeated(t *testing.T) {
	t.Parallel()
	untrusted := httptest.NewUnstartedServer(http.NotFoundHandler())
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	defer untrusted.Close()
	eachDialect(t, func(t *testing.T, d dialect) {
		says := func(status int, code string) string {
			return serve(t, func(w http.ResponseWriter, _ *http.Request) { d.fail(w, status, code) })
		}
		old := says(501, "NotImplemented")
		bases := map[string]string{"501": old, "certificate": untrusted.URL, "HTTPS client": strings.Replace(old, "http", "https", 1)}
		if d.name == "azblob" {
			bases["BlobArchived"] = says(409, "BlobArchived")
		}
		for reason, base := range bases {
			wantRefused(t, unprobed(t, d.config(base)), reason)
		}
	})
}

func TestOnlyAnUnknownHostIsPermanent(t *testing.T) {
	for err, want := range map[*net.DNSError]driver.Verdict{{IsNotFound: true}: driver.Refused, {IsTimeout: true}: driver.Unheard} {
		if got := driver.OfConnection(&net.OpError{Op: "dial", Err: err}); got != want {
			t.Errorf("%#v: got verdict %d, want %d", err, got, want)
		}
	}
}

func TestCancelledUploadIsAborted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	aborted := make(chan string, 1)
	store := unprobed(t, s3Dialect().config(serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodPost:
			fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>7</UploadId></InitiateMultipartUploadResult>")
		case http.MethodPut:
			cancel()
		case http.MethodDelete:
			aborted <- r.URL.Query().Get("uploadId")
		}
	})))
	if err := store.Objects().Create(ctx, "k", make([]byte, 17<<20)); err == nil || len(aborted) == 0 || <-aborted != "7" {
		t.Errorf("got %v, want an error and the upload aborted", err)
	}
}

func TestDirectoriesOfEpochsAreHiddenAndRemoved(t *testing.T) {
	t.Parallel()
	dir := func(epoch int) string { return fmt.Sprintf("segment/%020d", epoch) }
	var hierarchical atomic.Bool
	deleted := make(chan string, 100)
	d := azureDialect()
	objects := unprobed(t, d.config(serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "1")
		if key := strings.TrimPrefix(r.URL.Path, "/account/bucket/some/prefix/"); r.Method == http.MethodDelete {
			if deleted <- key; key == dir(3) {
				d.fail(w, 409, "DirectoryIsNotEmpty")
			} else {
				w.WriteHeader(d.deleted)
			}
			return
		}
		fmt.Fprint(w, "<EnumerationResults><Blobs>")
		for _, key := range []string{dir(1), dir(2), dir(2) + "/a", dir(3), dir(3) + "/a"} {
			if hierarchical.Load() || strings.HasSuffix(key, "a") {
				fmt.Fprintf(w, "<Blob><Name>some/prefix/%s</Name><Properties><Content-Length>0</Content-Length>"+
					"<Last-Modified>%s</Last-Modified></Properties></Blob>", key, http.TimeFormat)
			}
		}
		fmt.Fprint(w, "</Blobs></EnumerationResults>")
	}))).Objects()
	for _, want := range [][]string{{dir(2) + "/a", dir(3) + "/a"}, {dir(2) + "/a", dir(2), dir(1), dir(3) + "/a", dir(3)}} {
		err := objects.List(t.Context(), "segment/", func(key string, _ int64) bool {
			if err := objects.Delete(t.Context(), key); err != nil {
				t.Error(err)
			}
			return true
		})
		var got []string
		for len(deleted) > 0 {
			got = append(got, <-deleted)
		}
		if err != nil || !slices.Equal(slices.Compact(got), want) {
			t.Errorf("delete all that is listed: got %v, %v, want %v", got, err, want)
		}
		hierarchical.Store(true)
	}
}
