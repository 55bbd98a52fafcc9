package dialects_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// openBehind opens a store on a server, for which front may answer.
func openBehind(t *testing.T, d dialect, front func(http.ResponseWriter, *http.Request) bool) backend.Objects {
	t.Helper()
	s := &server{t: t, dialect: d, objects: map[string][]byte{}}
	h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !front(w, r) {
			s.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(h.Close)
	return backendtest.Open(t, d.config(h.URL)).Objects()
}

func TestGoogleShowsItsRulesAtTheOpening(t *testing.T) {
	for name, rule := range map[string]struct {
		query, field   string // the listing that has the object, and the time that it gives
		keeps, expires bool
	}{
		"none":            {},
		"soft delete":     {query: "softDeleted", field: "softDeleteTime", keeps: true},
		"versioning":      {query: "versions", field: "timeDeleted", keeps: true},
		"ignores a query": {query: "softDeleted", field: "timeCreated"},
		"expiry":          {expires: true},
	} {
		t.Run(name, func(t *testing.T) {
			store := openBehind(t, gcsDialect(), func(w http.ResponseWriter, r *http.Request) bool {
				key := r.URL.Query().Get("prefix")
				switch {
				case r.Method == http.MethodHead && rule.expires && strings.HasPrefix(r.URL.Path, "/bucket/some/prefix/"):
					w.Header().Set("X-Goog-Expiration", "Wed, 03 Feb 2100 00:00:00 GMT")
				case r.URL.Query().Get(rule.query) == "true" && strings.HasPrefix(key, "some/prefix/"):
					fmt.Fprintf(w, `{"items": [{"name": %q, %q: "2026-01-01T00:00:00Z"}]}`, key, rule.field)
				default:
					return false
				}
				return true
			})
			if got := layout.KeepsDeleted(store); got != rule.keeps {
				t.Errorf("it keeps what is deleted: got %v, want %v", got, rule.keeps)
			}
			if harm := layout.HarmOfRules(store); (harm != nil) != rule.expires {
				t.Errorf("got the warning %v, want one: %v", harm, rule.expires)
			}
		})
	}
}

// listings has a listing in each dialect, with the objects a, in an archive class, and b. Both have 7 bytes.
func listings() map[string]string {
	const s3 = "<Contents><Key>some/prefix/%s</Key><Size>7</Size><StorageClass>%s</StorageClass>" +
		"<LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
	const gs = `{"name": "some/prefix/%s", "size": "7", "storageClass": %q}`
	const azure = "<Blob><Name>some/prefix/%s</Name><Properties><Content-Length>7</Content-Length>" +
		"<Last-Modified>Thu, 01 Jan 2026 00:00:00 GMT</Last-Modified><AccessTier>%s</AccessTier></Properties></Blob>"
	return map[string]string{
		"s3": fmt.Sprintf("<ListBucketResult>"+s3+s3+"</ListBucketResult>", "a", "GLACIER", "b", "GLACIER_IR"),
		"gs": fmt.Sprintf(`{"items": [`+gs+","+gs+"]}", "a", "ARCHIVE", "b", "NEARLINE"),
		"azblob": fmt.Sprintf("<EnumerationResults><Blobs>"+azure+azure+"</Blobs></EnumerationResults>",
			"a", "Archive", "b", "Cool"),
	}
}

func TestListingShowsAnArchiveClass(t *testing.T) {
	for _, d := range dialects() {
		t.Run(d.name, func(t *testing.T) {
			store := openBehind(t, d, func(w http.ResponseWriter, r *http.Request) bool {
				isListing := strings.HasSuffix(r.URL.Query().Get("prefix"), "some/prefix/")
				if isListing {
					w.Header().Set("X-Ms-Request-Id", "1")
					fmt.Fprint(w, listings()[d.name])
				}
				return isListing
			})
			for size, ctx := range map[int64]context.Context{7: t.Context(), 0: layout.ArchivedAsEmpty(t.Context())} {
				got := map[string]int64{}
				err := store.List(ctx, "", func(key string, size int64) bool {
					got[key] = size
					return true
				})
				if want := map[string]int64{"a": size, "b": 7}; err != nil || !maps.Equal(got, want) {
					t.Errorf("got %v and %v, want %v", got, err, want)
				}
			}
			if harm := layout.HarmOfRules(store); harm == nil || !strings.Contains(harm.Error(), "archive class") {
				t.Errorf("got the warning %v, want one of an archive class", harm)
			}
		})
	}
}
