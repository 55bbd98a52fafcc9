package dialects_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/internal/driver"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestGoogleTokensFollowTheirRequests: tokens are renewed after the context of Open has ended, and after a request for one that hangs or
// fails. Each kind of credentials names the test's server, so the library asks no other.
func TestGoogleTokensFollowTheirRequests(t *testing.T) {
	s, _ := newServer(t, gcsDialect())
	once := make(chan http.HandlerFunc, 1)
	var revoked atomic.Bool
	base := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/token":
			s.ServeHTTP(w, r)
		case revoked.Load():
			http.Error(w, "invalid_grant", http.StatusBadRequest)
		case len(once) > 0:
			(<-once)(w, r)
		default:
			giveToken(w, r)
		}
	})
	for kind, key := range map[string]string{
		"service": serviceAccount(base, "key"),
		"user":    fmt.Sprintf(`{"type": "authorized_user", "refresh_token": "r", "token_uri": "%s/token"}`, base),
		"federated": fmt.Sprintf(`{"type": "external_account", "audience": "a", "subject_token_type": "jwt", "token_url": "%s/token",
			"credential_source": {"file": %q}}`, base, fileWith(t, "subject")),
	} {
		t.Run(kind, func(t *testing.T) {
			t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", fileWith(t, key))
			revoked.Store(false)
			c := backend.ObjectStore("gs://bucket", "a")
			c.Storage.Endpoint = base
			ctx, cancel := context.WithCancel(t.Context())
			store, err := c.Open(ctx)
			if cancel(); err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			once <- func(_ http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				giveUp()
				<-r.Context().Done()
			}
			if _, err := store.Objects().Get(ctx, "k", backend.Range{}); !errors.Is(err, context.Canceled) {
				t.Fatalf("get while no token comes: got %v, want the end of its context", err)
			}
			once <- func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
			if err := store.Objects().Put(t.Context(), "k", []byte("x")); err != nil {
				t.Fatal(err)
			}
			revoked.Store(true)
			wantRefused(t, unprobed(t, c), "invalid_grant")
		})
	}
}

func TestConnectingHasADeadline(t *testing.T) {
	driver.Register("silent", func(ctx context.Context, _ driver.Target) (driver.Connection, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
	synctest.Test(t, func(t *testing.T) {
		if _, err := driver.Linked("silent")(t.Context(), driver.Target{}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a deadline", err)
		}
	})
}
