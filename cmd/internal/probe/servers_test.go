//go:build cloud

package probe_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/backend/azure"
	_ "github.com/sheaf-go/sheaf/backend/gcs"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/cmd/internal/probe"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

// probed runs the probe through a config, beside an object of the user's. It checks directly that only
// this object is left.
func probed(
	ctx context.Context, t *testing.T, direct, through backend.Config, doing func(string),
) (*probe.Report, error) {
	t.Helper()
	store, err := direct.OpenBeside(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := store.Objects().Put(t.Context(), "ledger/head", []byte("mine")); err != nil {
		t.Fatal(err)
	}
	report, errProbe := probe.Run(ctx, through, doing)
	t.Logf("%+v, %v", report, errProbe)
	var left []string
	err = store.Objects().List(t.Context(), "", func(key string, _ int64) bool {
		left = append(left, key)
		return true
	})
	if err != nil || !slices.Equal(left, []string{"ledger/head"}) {
		t.Errorf("after the probe the store has %q, %v", left, err)
	}
	return report, errProbe
}

func wantFinding(t *testing.T, r *probe.Report, err error, check string, outcome probe.Outcome, cause string) {
	t.Helper()
	if r == nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(r.Findings, func(f probe.Finding) bool { return f.Check == check })
	if i < 0 || r.Findings[i].Outcome != outcome || !strings.Contains(r.Findings[i].Detail, cause) {
		t.Errorf("want %s: %s with %q", check, outcome, cause)
	}
	if fails := outcome == probe.Failed; r.Fit == fails || fails && !strings.Contains(r.Err().Error(), check) {
		t.Errorf("fit: %v, with the error %v", r.Fit, r.Err())
	}
}

func TestServersPassTheProbe(t *testing.T) {
	servertest.Run(t, func(t *testing.T, server servertest.Server) {
		c := server.Config(t)
		r, err := probed(t.Context(), t, c, c, func(string) {})
		warns := func(f probe.Finding) bool { return f.Outcome == probe.Warning }
		if err != nil || !r.Fit || r.Err() != nil || len(r.Latencies) != 5 || slices.ContainsFunc(r.Findings, warns) {
			t.Error("want a fit store, its latencies, and no warning")
		}
	})
}

func TestServerThatIgnoresTheConditionFailsTheProbe(t *testing.T) {
	c := servertest.Control().Config(t)
	r, err := probed(t.Context(), t, c, c, func(string) {})
	wantFinding(t, r, err, "conditional creates", probe.Failed, "exactly one writer")
}

// behindProxy probes a new store on versitygw through a proxy, which may answer or change each request.
func behindProxy(
	t *testing.T, meddle func(w http.ResponseWriter, r *http.Request, server http.Handler),
) (*probe.Report, error) {
	direct := servertest.Servers()[0].Config(t)
	place, _ := url.Parse(direct.URL)
	query := place.Query()
	server, _ := url.Parse(query.Get("endpoint"))
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		// The client has signed the host and the condition, so the proxy signs anew, as a gateway does.
		r.SetURL(server)
		r.Out.Header.Del("Authorization")
		account := aws.Credentials{
			AccessKeyID:     os.Getenv("AWS_ACCESS_KEY_ID"),
			SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
		}
		signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
		digest := r.Out.Header.Get("X-Amz-Content-Sha256")
		err := signer.SignHTTP(r.Out.Context(), account, r.Out, digest, "s3", query.Get("region"), time.Now())
		if err != nil {
			t.Error(err)
		}
	}}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the server may answer before it has read all
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.Header.Del("Expect")
		meddle(w, r, forward)
	}))
	defer proxy.Close()

	query.Set("endpoint", proxy.URL)
	place.RawQuery = query.Encode()
	return probed(t.Context(), t, direct, backend.ObjectStore(place.String(), "node-0"), func(string) {})
}

func TestProbeNamesWhatAProxyBreaks(t *testing.T) {
	t.Run("drops the condition", func(t *testing.T) {
		r, err := behindProxy(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			r.Header.Del("If-None-Match")
			server.ServeHTTP(w, r)
		})
		wantFinding(t, r, err, "conditional creates", probe.Failed, "want ErrExists")
		wantOnlyFailure(t, r, "conditional creates")
	})
	t.Run("serves old listings", func(t *testing.T) {
		var cache sync.Map // by query
		r, err := behindProxy(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			if !r.URL.Query().Has("list-type") {
				server.ServeHTTP(w, r)
				return
			}
			fresh := httptest.NewRecorder()
			query := r.URL.RawQuery
			server.ServeHTTP(fresh, r)
			first, _ := cache.LoadOrStore(query, fresh.Body.Bytes())
			_, _ = w.Write(first.([]byte))
		})
		wantFinding(t, r, err, "listings after a write", probe.Failed, "a listing is old")
		wantOnlyFailure(t, r, "listings after a write")
	})
	t.Run("keeps versions", func(t *testing.T) {
		r, err := behindProxy(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			w.Header().Set("X-Amz-Version-Id", "3sL4kqtJ")
			server.ServeHTTP(w, r)
		})
		wantFinding(t, r, err, "versioning", probe.Warning, "turn off versioning")
	})
	t.Run("retains objects", func(t *testing.T) {
		var refused sync.Once // the probe can then still clean up
		r, err := behindProxy(t, func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			passes := true
			if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "/locks/") {
				refused.Do(func() { passes = false })
			}
			if !passes {
				http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
				return
			}
			server.ServeHTTP(w, r)
		})
		wantFinding(t, r, err, "locks", probe.Failed, "retention")
	})
}

func wantOnlyFailure(t *testing.T, r *probe.Report, check string) {
	t.Helper()
	for _, f := range r.Findings {
		if f.Outcome == probe.Failed && f.Check != check {
			t.Errorf("the probe also blames %s", f.Check)
		}
	}
}

func TestInterruptedProbeCleansUpAndHasNoVerdict(t *testing.T) {
	c := servertest.Servers()[0].Config(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	r, err := probed(ctx, t, c, c, func(what string) {
		if what == "deletes" {
			interrupt()
		}
	})
	if r != nil || !errors.Is(err, context.Canceled) {
		t.Error("want no report, and the reason")
	}
}
