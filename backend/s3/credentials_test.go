package s3

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestRenewalOfCredentialsEndsByItself: all requests wait for a renewal, and none of them can end it.
func TestRenewalOfCredentialsEndsByItself(t *testing.T) {
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	defer silent.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("t"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_ENDPOINT_URL", silent.URL)
	t.Setenv("AWS_ENDPOINT_URL_STS", silent.URL)
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::1:role/r")
	for name, value := range map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": silent.URL, "AWS_WEB_IDENTITY_TOKEN_FILE": token} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			e := &environment{settings: url.Values{"region": {"r"}}, deadline: 20 * time.Millisecond}
			if err := e.read(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, err := e.Retrieve(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v, want a deadline", err)
			}
		})
	}
}
