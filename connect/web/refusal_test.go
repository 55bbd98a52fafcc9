package web_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func statusOfDeclined(err error) int {
	if errors.Is(err, errDeclined) {
		return http.StatusPaymentRequired
	}
	return 0
}

func TestListedErrorKeepsItsStatusAndHidesTheFaultThatItQuotes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		s.config.Status = statusOfDeclined
		s.mux.Handle("POST /own/{id}", web.Tell[mishap](s.in, s.config))
		for m, status := range map[mishap]int{
			{"call", "listed %v", "final"}:                              402,
			{"call", "listed %w", "final"}:                              402,
			{"call through another", "listed %v", "final"}:              402,
			{"call through another that refuses", "", "final"}:          402,
			{"call through another that refuses", "%w", "final"}:        402,
			{"call through another that refuses", "listed %v", "final"}: 402,
			{"cycle", "listed %v", ""}:                                  402,
			{"cycle after an effect", "listed %w", ""}:                  402,

			{"call", "listed %v", "down"}: 402, // it leaves nothing behind

			// The call stays and was given up, so the card may have been charged.
			{"call and keep", "listed %v", "down"}:                     500,
			{"call and keep", "listed %w", "declined again and again"}: 500,

			// The method has not added the listed error, or has dropped it.
			{"call", "", "declined again and again"}:             500,
			{"call", "%w", "declined again and again"}:           500,
			{"call through another that refuses", "%v", "final"}: 500,
		} {
			id := "1"
			if strings.HasPrefix(m.Does, "cycle") {
				id = secret // the error of a cycle names its entities
			}
			for range 2 { // the second response is from the receipt
				got := s.do("POST /own/"+id, m.json(), key, m.json())
				s.wantHidden(got, status, secret)
				if isRefused := got.Code == "refused"; isRefused != (status == 402) {
					t.Errorf("%v: got the code %s with the status %d", m, got.Code, got.Status)
				}
			}
		}

		// Config.Status may be missing, and may blame the server.
		listed := mishap{"call", "listed %w", "final"}.json()
		s.wantHidden(s.do("POST /mishaps/1", listed), 422, secret)
		s.config.Status = func(error) int { return http.StatusGatewayTimeout }
		s.mux.Handle("POST /blames/{id}", web.Tell[mishap](s.in, s.config))
		s.want(s.do("POST /blames/1", listed), 504, `"code":"fault"`)
	})
}

func TestListedErrorKeepsItsStatusOnEveryMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, shopApp(&bug{}), 2)
		s := &shop{t: t, mux: http.NewServeMux()}
		config := web.Config[entity.Event]{Status: statusOfDeclined, Logger: zap.NewNop()}
		for i := range 2 {
			path := fmt.Sprintf("POST /%d/", i)
			s.mux.Handle(path+"{id}", web.Tell[mishap](c.Member(i), config))
			s.want(s.do(path+"1", mishap{"call", "listed %v", "final"}.json()), 402, "the request was refused")
		}
	})
}

// abandon leaves the state of a saga as an operator does who ends the undoing of its first step.
type abandon struct{}

func (abandon) Apply(_ *entity.Turn, c *Checkout) error {
	c.Saga.Steps[0].Status = saga.Abandoned
	return nil
}

func TestSagaKeepsTheStatusOfAListedErrorUnlessAStepIsAbandoned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reserve := func(Checkout) entity.Event { return entity.Telling("1", mishap{}) }
		pay := func(Checkout) entity.Event { return entity.Telling("1", mishap{"call", "listed %v", "final"}) }
		app := entity.NewApp[shopKinds]("shop",
			entity.Applies[mishap](), entity.Applies[abandon](), entity.Calls(bank, entity.CallLimits{}),
			saga.New(time.Hour, saga.Tell("stock", reserve, reserve), saga.Tell("payment", pay, reserve)))
		app.Errors = []error{errDeclined}
		in := sheaftest.NewCluster(t, app, 1).Member(0)

		s := &shop{t: t, mux: http.NewServeMux()}
		config := web.Config[entity.Event]{Status: statusOfDeclined, Logger: zap.NewNop()}
		s.mux.Handle("POST /start/{id}", web.Tell[saga.Start[Checkout]](in, config))
		s.mux.Handle("POST /abandon/{id}", web.Tell[abandon](in, config))
		s.mux.HandleFunc("GET /result", func(w http.ResponseWriter, r *http.Request) {
			_, err := saga.Result[Checkout](r.Context(), in, "1")
			config.WriteError(w, r, err)
		})
		s.want(s.do("POST /start/1", "{}"), 204, "")
		s.want(s.do("GET /result", ""), 402, "the request was refused")
		s.want(s.do("POST /abandon/1", "{}"), 204, "")
		s.want(s.do("GET /result", ""), 500, "the server has failed")
	})
}

func TestLogSaysHowToShowTheErrorOfACall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		s.mux.Handle("POST /plain/{id}", web.Tell[mishap](s.in, web.Config[entity.Event]{}))
		for m, isAdvised := range map[mishap]bool{
			{"call", "listed %v", "final"}: true,
			{"call", "", "final"}:          true,
			{Does: "panic"}:                false,
		} {
			got := s.do("POST /mishaps/1", m.json())
			var plain strings.Builder
			ctx := context.WithValue(t.Context(), http.ServerContextKey, &http.Server{ErrorLog: log.New(&plain, "", 0)})
			s.doWithin(ctx, "POST /plain/1", m.json())
			logged := s.log.FilterField(zap.String("id", got.ID)).All()
			for _, line := range []string{fmt.Sprint(logged), plain.String()} {
				if strings.Contains(line, "entity.Final") != isAdvised {
					t.Errorf("%v: got the line %q, want advice: %v", m, line, isAdvised)
				}
			}
		}
	})
}

// The start has run, so advice to take a new Idempotency-Key would be wrong.
func TestSagaWithAnotherInputIsNoReusedKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		s.mux.Handle("POST /begin/{id}", web.Tell[saga.Start[Checkout]](s.in, s.config))
		s.want(s.do("POST /begin/1", `{"Input": {"Card": "no"}}`, key, "a"), 204, "")
		s.want(s.do("POST /begin/1", `{"Input": {"Card": "declined"}}`, key, "b"), 422, `"code":"refused"`)
	})
}

func TestTextOverALimitIsTheClientsMistake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		long := mishap{Does: "call later", With: strings.Repeat("x", 600_000)}
		s.want(s.do("POST /mishaps/1", long.json()), 422, "at most 524288")
	})
}
