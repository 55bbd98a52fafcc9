//go:build slow

package monitor_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/monitor"
)

// fakeMirror knows a few words instead of SQL. The real one would link SQLite into the tests of this package.
type fakeMirror struct {
	inside.Mirror
	name           string
	shared, closed bool
	hanging        atomic.Int32 // queries that wait for the end of their context
}

func (m *fakeMirror) IsShared() bool { return m.shared }
func (m *fakeMirror) IsClosed() bool { return m.closed }
func (*fakeMirror) Close() error     { return nil }

func (m *fakeMirror) Tables() map[string][]string {
	return map[string][]string{m.name: {"_id", "_tenant", "cents"}, "payout": {"_id", "_tenant", "iban", hostile}}
}

func (m *fakeMirror) Query(ctx context.Context, text string, to inside.Results) error {
	send := func(count int, values ...any) error {
		err := to.Columns([]string{"_id", hostile, "ratio", "_id", "lines"}[:len(values)])
		for ; count > 0 && err == nil; count-- {
			err = to.Row(values)
		}
		return err
	}
	switch strings.Fields(text)[0] {
	case "SELECT":
		return send(1, hostile, int64(1<<53+1), 2.0, nil, json.RawMessage(`[18446744073709551615]`))
	case "full":
		return send(1000, m.name)
	case "more":
		return send(1001, m.name)
	case "large":
		return send(10, strings.Repeat("x", 4<<20))
	case "late":
		return errors.Join(send(2, m.name), errors.New("integer overflow"))
	case "hang":
		m.hanging.Add(1)
		defer m.hanging.Add(-1)
		<-ctx.Done()
		return ctx.Err()
	}
	return errors.New("no such table: " + text)
}

func addMirror(in *entity.Instance[treasury], m *fakeMirror) *fakeMirror {
	inside.PartsOf[entity.State[treasury]](in).Mirrors.Add(m)
	return m
}

// post sends a body to the route sql, with pairs of a header and its value.
func post(ctx context.Context, h http.Handler, body string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/any/prefix/sql", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func wantReply(t *testing.T, got *httptest.ResponseRecorder, code int, text string) {
	t.Helper()
	if got.Code != code || !strings.Contains(got.Body.String(), text) {
		t.Errorf("got %d %.300s, want %d with %s", got.Code, got.Body, code, text)
	}
}

// withMirror runs a test in virtual time, with a handler that shows states.
func withMirror(t *testing.T, test func(*testing.T, http.Handler, *fakeMirror)) {
	synctest.Test(t, func(t *testing.T) {
		in := openTreasury(t)
		test(t, monitor.Handler(in, monitor.Options{States: true}), addMirror(in, &fakeMirror{name: "wallet"}))
	})
}

func TestSQLUsesTheNewestOpenMirror(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := openTreasury(t)
		h := monitor.Handler(in, monitor.Options{States: true})
		wantReply(t, ask(h, http.MethodGet, "/sql"), 404, "call query.Open")
		wantReply(t, post(t.Context(), h, `{"SQL": "full"}`), 404, "call query.Open")

		addMirror(in, &fakeMirror{name: "old"})
		addMirror(in, &fakeMirror{name: "new"})
		addMirror(in, &fakeMirror{name: "closed", closed: true})
		wantReply(t, ask(h, http.MethodGet, "/sql"), 200, `"new":["_id","_tenant","cents"]`)
		wantReply(t, post(t.Context(), h, `{"SQL": "full"}`), 200, `"tnew"`)

		hidden := monitor.Handler(in, monitor.Options{})
		wantReply(t, ask(hidden, http.MethodGet, "/sql"), 403, "Options.States")
		wantReply(t, post(t.Context(), hidden, `{"SQL": "full"}`), 403, "Options.States")
	})
}

func TestSharedMirrorAnswersOnlyOperators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := openTreasury(t)
		addMirror(in, &fakeMirror{name: "wallet", shared: true})
		onlyAnn := monitor.OperatorFunc(func(r *http.Request) (string, bool) {
			return r.Header.Get("User"), r.Header.Get("User") == "ann"
		})
		guarded := monitor.Handler(in, monitor.Options{States: true, Operator: onlyAnn})
		plain := monitor.Handler(in, monitor.Options{States: true})

		const body, refusal = `{"SQL": "full"}`, "database role can: so only those whom monitor.Options.Operator"
		wantReply(t, post(t.Context(), guarded, body, "User", "ann"), 200, "twallet")
		wantReply(t, post(t.Context(), guarded, body, "User", "bob"), 403, refusal)
		wantReply(t, post(t.Context(), plain, body, "User", "ann"), 403, refusal)
		wantReply(t, ask(guarded, http.MethodGet, "/sql"), 403, refusal)
	})
}

func TestBadRequestRunsNoQuery(t *testing.T) {
	withMirror(t, func(t *testing.T, h http.Handler, _ *fakeMirror) {
		ctx, body := t.Context(), `{"SQL": "full"}`
		wantReply(t, post(ctx, h, body, "Sec-Fetch-Site", "cross-site"), 403, "a query must come from")
		wantReply(t, post(ctx, h, body, "Origin", "http://other.test"), 403, "TrustedOrigin")
		wantReply(t, post(ctx, h, body, "Content-Type", "text/plain"), 415, "application/json")
		wantReply(t, post(ctx, h, `{"SQL": "`+strings.Repeat("x", 256<<10)+`"}`), 413, "256 KiB")
		wantReply(t, post(ctx, h, `{"Query": "full"}`), 400, "unknown field")
		wantReply(t, post(ctx, h, `{"SQL": " "}`), 400, "empty")
		wantReply(t, ask(h, http.MethodGet, "/sql?SQL=full"), 200, `{"Tables"`)
	})
}

func TestAnswerSaysHowItHasEnded(t *testing.T) {
	withMirror(t, func(t *testing.T, h http.Handler, _ *fakeMirror) {
		for body, want := range map[string]struct {
			rows int
			end  string
		}{
			`{"SQL": "full"}`:               {1000, `{}`},
			`{"SQL": "more"}`:               {1000, `{"More":true}`},
			`{"SQL": "more", "All": true}`:  {1001, `{}`},
			`{"SQL": "large"}`:              {2, `{"More":true}`},
			`{"SQL": "large", "All": true}`: {10, `{}`},
			`{"SQL": "late"}`:               {2, `{"Error":"integer overflow"}`},
		} {
			got := post(t.Context(), h, body)
			wantReply(t, got, 200, `{"End":`+want.end+"}\n")
			if rows := strings.Count(got.Body.String(), `{"Row"`); rows != want.rows {
				t.Errorf("%s: got %d rows, want %d", body, rows, want.rows)
			}
		}
		wantReply(t, post(t.Context(), h, `{"SQL": "orders"}`), 422, "no such table: orders")
	})
}

func TestOnlyTwoQueriesRunAndEachEnds(t *testing.T) {
	withMirror(t, func(t *testing.T, h http.Handler, m *fakeMirror) {
		var clients sync.WaitGroup
		defer clients.Wait()
		leaving, leave := context.WithCancel(t.Context())
		clients.Go(func() { post(leaving, h, `{"SQL": "hang", "All": true}`) })
		clients.Go(func() { wantReply(t, post(t.Context(), h, `{"SQL": "hang"}`), 422, "stopped after 30s") })
		synctest.Wait()
		wantReply(t, post(t.Context(), h, `{"SQL": "full"}`), 429, "2 queries")

		time.AfterFunc(time.Second, leave)
		wantReply(t, post(t.Context(), h, `{"SQL": "full"}`), 200, "twallet")
		if n := m.hanging.Load(); n != 1 {
			t.Errorf("%d queries run after one client of two has left", n)
		}
	})
}
