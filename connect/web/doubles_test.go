package web_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

const authorization = "Authorization"

// failsWith returns the path of a handler of the program that passes an error to WriteError.
func (s *shop) failsWith(name string, err error) string {
	s.mux.HandleFunc("POST /"+name, func(w http.ResponseWriter, r *http.Request) { s.config.WriteError(w, r, err) })
	return "POST /" + name
}

func (s *shop) wantRetryAfter(got response, status int, invites bool) {
	s.t.Helper()
	if after := got.header.Get("Retry-After"); got.Status != status || (after != "") != invites {
		const text = "%s: got %d with Retry-After %q, want %d, and one: %t"
		s.t.Errorf(text, got.request, got.Status, after, status, invites)
	}
}

func TestOnlyARequestWithAKeyIsInvitedToRepeatAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		for _, route := range []string{"POST /mishaps/1", s.failsWith("own", sheaf.ErrMayCount)} {
			s.wantRetryAfter(s.do(route, `{"Does":"wait"}`), 504, false)
			s.wantRetryAfter(s.do(route, `{"Does":"wait"}`, key, "a"), 503, true)
		}
	})
}

func TestFailureInDoubtIsAFault(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		causes := []error{
			errDeclined, entity.ErrBusy, entity.ErrNotFound, context.DeadlineExceeded,
			web.Deny(http.StatusForbidden, "no"),
		}
		for i, cause := range causes {
			doubt := fmt.Errorf("%w: %w", cause, entity.ErrInDoubt)
			for j, err := range []error{doubt, &sheaf.RefusedError{Err: doubt}} {
				if refusal := sheaf.Refusal(err); refusal != nil {
					t.Errorf("%v is a refusal", refusal)
				}
				route := s.failsWith(fmt.Sprint(i, "-", j), err)
				for _, chosen := range []int{0, 402, 503} {
					s.config.Status = func(error) int { return chosen }
					s.wantRetryAfter(s.do(route, "{}"), 500, false)
				}
			}
		}
	})
}

func TestRepeatWithOtherCredentialsGetsNoReplyAndHasNoEffect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		s.mux.Handle("POST /open/{id}", web.Ask[buy](s.in, s.config))
		for i, body := range []string{"{}", "{}\n{}"} {
			do := func(credentials ...string) response {
				headers := append([]string{key, fmt.Sprint(i), "Content-Type", "application/x-ndjson"}, credentials...)
				return s.do("POST /open/1", body, headers...)
			}
			first := do(authorization, "ann")
			s.wantHidden(do(authorization, secret), 500, "name the user")
			s.wantHidden(do(), 500, "name the user")
			s.want(do(authorization, "ann"), 200, first.body)
		}
		s.want(s.do("POST /open/1", `{}`), 200, "4")

		// A user who has a name may refresh a token.
		s.config.Caller = func(*http.Request) string { return "ann" }
		s.mux.Handle("POST /named/{id}", web.Ask[buy](s.in, s.config))
		for _, token := range []string{"old", "new"} {
			s.want(s.do("POST /carts/2", `{}`, key, "a", authorization, token), 200, "1")
			s.want(s.do("POST /named/3", `{}`, key, "a", authorization, token), 200, "1")
		}
	})
}

func TestRepeatWithOtherCredentialsJoinsNoCommandThatWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, shopApp(&bug{}), 2)
		var shops []*shop
		for member := range 2 {
			mux := http.NewServeMux()
			mux.Handle("POST /{id}", web.Tell[mishap](c.Member(member), web.Config[entity.Event]{Logger: zap.NewNop()}))
			shops = append(shops, &shop{t: t, mux: mux})
		}
		const sleep = `{"Does":"sleep"}`
		soon, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		shops[0].want(shops[0].doWithin(soon, "POST /1", sleep, key, "a", authorization, "ann"), 503, "unknown")

		for range 2 { // while the command waits, and after its end
			for _, s := range shops {
				s.want(s.do("POST /1", sleep, key, "a", authorization, "bob"), 500, "another Authorization")
			}
			for _, s := range shops {
				s.want(s.do("POST /1", sleep, key, "a", authorization, "ann"), 204, "")
			}
		}
		cart, err := entity.Get[Cart](t.Context(), c.Member(0), "1")
		if got := strings.Join(cart.Items, " "); got != "slept" || err != nil {
			t.Errorf("the cart has %q, want one effect: %v", got, err)
		}
	})
}
