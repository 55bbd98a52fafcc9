package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

func TestHookSetsTheUserAndKeepsTenantsApart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		s.want(s.do("POST /carts/1", `{"Item":"tea","User":"boss"}`, key, "a"), 200, "1")
		s.want(s.do("GET /carts/1", ""), 200, `{"Items":["tea"],"User":"ann"}`)
		s.want(s.do("GET /carts/1/items", ""), 200, `data: ["tea"]`)

		for _, path := range []string{"/carts/1", "/carts/acme%2F1", "/carts/..%2Facme%2F1"} {
			s.want(s.do("GET "+path, "", "Session", "eve@other"), 404, "not_found")
			s.want(s.do("GET "+path+"/items", "", "Session", "eve@other"), 200, "data: null")
		}
		for _, request := range []string{"POST /carts/1", "GET /carts/1", "GET /carts/1/items"} {
			s.want(s.do(request, `{}`, "Session", ""), 401, `{"status":401,"code":"denied","detail":"sign in first"}`)
		}

		// Bob does not get the reply under Ann's key, but Ann does.
		s.want(s.do("POST /carts/1", `{"Item":"tea","User":"boss"}`, key, "a", "Session", "bob@acme"), 200, "2")
		s.want(s.do("POST /carts/1", `{"Item":"tea","User":"boss"}`, key, "a"), 200, "1")
	})
}

func TestHookTurnsNoCheckOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		const lines = "application/x-ndjson"
		s.want(s.do("POST /carts/1", `{}`, "Content-Type", "text/plain"), 400, "Content-Type")
		s.want(s.do("POST /carts/1", `{"Itm":"tea"}`), 400, "Itm")
		s.want(s.do("POST /carts/1", "", "Content-Type", lines, "Session", ""), 400, "no event")

		// Hooks run from the outside in, for each line, and before any line is applied.
		noGold := func(_ *http.Request, id *string, c *buy) (string, error) {
			if c.Item == "gold" {
				return "", web.Deny(0, "no gold in "+*id)
			}
			return "", nil
		}
		s.mux.Handle("POST /modest/{id}", web.Guard(web.Guard(web.Ask[buy](s.in, s.config), noGold), buying))
		s.want(s.do("POST /modest/1", "{}\n"+`{"Item":"gold"}`, "Content-Type", lines), 403, "no gold in acme/1")
		s.want(s.do("GET /carts/1", ""), 404, "not_found")
		s.want(s.do("POST /modest/1", "{}\n"+`{"User":"boss"}`, "Content-Type", lines), 200, `"answer":2`)
		s.want(s.do("GET /carts/1", ""), 200, `"User":"ann"`)
	})
}

func TestHookChangesTheEventOfAStream(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in := list(t, backend.Config{})
		double := func(_ *http.Request, _ *string, n *int) (string, error) { *n *= 2; return "ann", nil }
		h := web.Guard(web.Events(in, web.Config[int]{}), double)
		post(t, h, "[1,2]", "204")
		post(t, h, "3", "415", "Content-Type", "text/plain")
		if got, _, _, err := in.GetSealed(t.Context(), 0); fmt.Sprint(got) != "[2 4]" {
			t.Errorf("sealed are %v, %v", got, err)
		}
	})
}

func TestRequestFailsIfItsHookCannotProtectIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		inner := http.NewServeMux()
		inner.Handle("POST /hidden/{id}", web.Ask[buy](s.in, s.config))
		inner.Handle("GET /hidden/{id}", web.States(s.in, func(c *Cart) string { return c.User }))
		s.mux.Handle("/hidden/{id}", web.Guard(http.HandlerFunc(inner.ServeHTTP), inTenant))
		s.mux.Handle("POST /events", web.Guard(web.Events(s.in, s.config), inTenant))
		s.wantHidden(s.do("POST /hidden/1", `{}`), 500, "directly around")
		s.want(s.do("GET /hidden/1", ""), 500, "fault")
		s.wantHidden(s.do("POST /events", `{"Entity":"Cart/1","Command":"buy"}`), 500, "change the event")

		byValue := func(*http.Request, *string, buy) (string, error) { return "", nil }
		for want, guard := range map[string]func(){
			"passes *web_test.mishap": func() { web.Guard(web.Tell[mishap](s.in, s.config), buying) },
			"takes web_test.buy":      func() { web.Guard(web.Ask[buy](s.in, web.Config[entity.Event]{}), byValue) },
			"has no command":          func() { web.Guard(http.NotFoundHandler(), buying) },
			"ServeMux":                func() { web.Guard(inner, inTenant) },
			"is nil":                  func() { web.Guard[any](http.NotFoundHandler(), nil) },
		} {
			func() {
				defer func() {
					if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
						t.Errorf("got the panic %q, want one with %q", got, want)
					}
				}()
				guard()
			}()
		}
	})
}

func TestOwnHandlerGetsNoUnscopedIDUnderAnotherName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, "[%s|%s]", r.PathValue("id"), r.PathValue("cart"))
		})
		onlyUser := func(*http.Request, *string, any) (string, error) { return "ann", nil }
		s.mux.Handle("GET /misnamed/{cart}", web.Guard(echo, inTenant))
		s.mux.Handle("GET /public/{cart}", web.Guard(echo, onlyUser))
		s.mux.Handle("GET /both/{cart}/{id...}", web.Guard(echo, inTenant))
		s.mux.Handle("GET /mine/{$}", web.Guard(echo, inTenant))

		s.want(s.do("GET /misnamed/acme%2F1", "", "Session", "eve@other"), 500, "fault")
		s.want(s.do("GET /public/1", ""), 200, "[|1]")
		s.want(s.do("GET /both/1/", ""), 200, "[acme/|1]")
		s.want(s.do("GET /mine/", ""), 200, "[acme/|]")
	})
}
