package web_test

import (
	"crypto/rand"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
)

func TestHookMustGiveARetryTheSameID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		serve := func(path string, idOf func(*http.Request) (string, error)) {
			hook := func(r *http.Request, id *string, _ *buy) (_ string, err error) {
				*id, err = idOf(r)
				return "ann", err
			}
			s.mux.Handle("POST "+path, web.Guard(web.Ask[buy](s.in, s.config), hook))
		}

		serve("/random", func(*http.Request) (string, error) { return rand.Text(), nil })
		for range 2 {
			s.wantHidden(s.do("POST /random", `{}`, key, "a"), 500, "make the id from the user")
		}
		s.want(s.do("POST /random", `{}`), 200, "1")

		runs := 0
		serve("/keyed", func(r *http.Request) (string, error) {
			runs++
			defer r.Header.Del(key)
			return "ann/" + r.Header.Get(key), nil
		})
		for range 3 {
			s.want(s.do("POST /keyed", `{}`, key, "b"), 200, "1")
		}
		if runs != 4 {
			t.Errorf("the hook has run %d times for three requests, want 4", runs)
		}

		isRedeemed := false
		serve("/ticket", func(*http.Request) (string, error) {
			if isRedeemed {
				return "", web.Deny(0, "the ticket is used up")
			}
			isRedeemed = true
			return "ann/ticket", nil
		})
		s.want(s.do("POST /ticket", `{}`, key, "c"), 200, "1")
	})
}
