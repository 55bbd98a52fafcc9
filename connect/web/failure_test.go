package web_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func (c mishap) json() string {
	return fmt.Sprintf(`{"Does":%q,"Wraps":%q,"With":%q}`, c.Does, c.Wraps, c.With)
}

func TestNoResponseHasASecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		state := backend.ObjectStore("file://"+filepath.ToSlash(t.TempDir())+"/"+secret, "n0")
		var faults *backendtest.Faults
		ctx := storehook.With(t.Context(), func(o backend.Objects) backend.Objects {
			faults = backendtest.NewFaults(o, 1)
			return faults
		})
		s := openShop(ctx, t, state)
		s.want(s.do("POST /carts/1", `{"Item":"tea"}`), 200, "1")
		s.mux.Handle("POST /events", web.Events(s.in, s.config))
		s.mux.Handle("POST /questions", web.Questions[int](s.in, s.config))

		wantPanicsHidden(s)
		wantCallsHidden(s)
		wantOtherTenantHidden(s)

		// The store fails with an error that names its URL.
		down := faults.Add(backendtest.Rule{Err: fmt.Errorf("%s: %w", state.URL, backend.ErrUnknown)})
		defer faults.Remove(down)
		s.wantHidden(s.do("POST /carts/1", `{}`), 504, secret)
		s.wantHidden(s.do("POST /mishaps/1", `{}`), 504, secret)
		s.wantHidden(s.do("POST /events", `{"Entity":"Cart/1","Command":"buy"}`), 504, secret)
		s.wantHidden(s.do("POST /questions", `{"Entity":"Cart/1","Command":"buy"}`), 504, secret)
		for _, read := range []string{"GET /carts/1", "GET /checkouts/final", "GET /receipts/final"} {
			got := s.do(read, "")
			s.wantHidden(got, max(got.Status, 500), secret)
		}
		if got := s.do("GET /carts/1/items", ""); got.body == "" || strings.Contains(got.body, secret) {
			t.Errorf("a watcher gets %q", got.body)
		}
	})
}

func wantPanicsHidden(s *shop) {
	s.bug.Store(true)
	s.wantHidden(s.do("POST /carts/1", `{}`), 500, secret)
	s.wantHidden(s.do("POST /questions", `{"Entity":"Cart/1","Command":"buy"}`), 500, secret)
	s.bug.Store(false)
	s.wantHidden(s.do("POST /mishaps/1", `{"Does":"panic"}`), 500, secret)
	s.wantHidden(s.do("POST /events", `{"Entity":"Cart/1","Command":"mishap","Fields":{"Does":"panic"}}`), 500, secret)

	// The other events of a request count, so its client still gets the list.
	several := s.do("POST /mishaps/1", "{}\n"+`{"Does":"panic"}`, "Content-Type", "application/x-ndjson")
	s.want(several, 207, `[{"status":204},{"status":500,"code":"fault"`)
	_, rest, _ := strings.Cut(several.body, `"id":"`)
	several.ID, _, _ = strings.Cut(rest, `"`)
	s.wantHidden(several, 207, secret)

	// So may each function that the program gives to this package.
	decode, caller := s.config, s.config
	decode.Decode = func(*http.Request, []byte) (entity.Event, error) { panic(secret) }
	caller.Caller = func(*http.Request) string { panic(secret) }
	panics := func(*http.Request, *string, any) (string, error) { panic(secret) }
	fails := func(*http.Request, *string, any) (string, error) { return "", errors.New(secret) }
	s.mux.Handle("POST /decode", web.Events(s.in, decode))
	s.mux.Handle("POST /caller/{id}", web.Ask[buy](s.in, caller))
	s.mux.Handle("POST /panics/{id}", web.Guard(web.Ask[buy](s.in, s.config), panics))
	s.mux.Handle("POST /fails/{id}", web.Guard(web.Ask[buy](s.in, s.config), fails))
	s.mux.Handle("GET /show/{id}", web.Guard(web.States(s.in, func(*Cart) int { panic(secret) }), inTenant))
	s.wantHidden(s.do("POST /decode", ""), 500, secret)
	s.wantHidden(s.do("POST /caller/1", "", key, "a"), 503, secret)
	s.wantHidden(s.do("POST /panics/1", ""), 500, secret)
	s.wantHidden(s.do("POST /fails/1", ""), 500, secret)
	if got := s.do("GET /show/1", ""); !strings.Contains(got.body, "event: error") || strings.Contains(got.body, secret) {
		s.t.Errorf("a watcher gets %q", got.body)
	}
}

func wantCallsHidden(s *shop) {
	for _, card := range []string{"final", "down", "panic"} {
		for _, wraps := range []string{"", "%w", "%v", "%q", "text", "opaque"} {
			for _, does := range []string{"call", "call through another"} {
				body := mishap{does, wraps, card}.json()
				s.wantHidden(s.do("POST /mishaps/1", body, key, body), 500, secret)
				s.wantHidden(s.do("POST /mishaps/1", body, key, body), 500, secret) // from the receipt
			}
		}
		s.want(s.do("POST /checkouts/"+card, fmt.Sprintf(`{"Input":{"Card":%q}}`, card)), 204, "")
		s.wantHidden(s.do("GET /checkouts/"+card, ""), 500, secret)
		s.wantHidden(s.do("GET /receipts/"+card, ""), 500, secret)
		s.wantHidden(s.do("GET /anything/"+card, ""), 500, "the Failure of a saga")
	}
}

func wantOtherTenantHidden(s *shop) {
	// The error of a cycle names its entities.
	other := []string{"Session", "eve@" + secret}
	s.wantHidden(s.do("POST /mishaps/1", mishap{"cycle", "%w", ""}.json(), other...), 422, secret)
	s.wantHidden(s.do("POST /mishaps/1", mishap{"cycle", "%v", ""}.json(), other...), 500, secret)
	s.wantHidden(s.do("POST /mishaps/1", mishap{Does: "cycle after an effect"}.json(), other...), 500, secret)

	// The other tenant's command blocks, and so delays Ann's until its turn times out.
	blocked := make(chan response)
	go func() { blocked <- s.doWithin(s.t.Context(), "POST /mishaps/2", `{"Does":"block"}`, other...) }()
	synctest.Wait()
	soon, cancel := context.WithTimeout(s.t.Context(), 4*time.Second)
	defer cancel()
	s.wantHidden(s.doWithin(soon, "POST /carts/1", `{}`), 504, "of the kind blocked")
	s.wantHidden(<-blocked, 500, secret)
}

func TestTimeOutNamesNoOtherEntity(t *testing.T) {
	t.Parallel()
	for _, does := range []string{"block", "panic", "call later"} {
		synctest.Test(t, func(t *testing.T) {
			s := openShop(t.Context(), t, backend.Config{})
			go func() { _ = entity.Tell(t.Context(), s.in, secret, mishap{Does: does}) }()
			synctest.Wait()
			limit := time.Second
			if does == "block" {
				limit = 4 * time.Second // its warning comes after three
			}
			soon, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			awaited := make(chan error)
			go func() {
				_, err := entity.Await(soon, s.in, "own", func(*Cart) bool { return false })
				awaited <- err
			}()
			for _, err := range []error{entity.Tell(soon, s.in, "own", mishap{Does: "sleep"}), <-awaited} {
				if !errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), secret) {
					t.Errorf("while another entity does %q: got %v", does, err)
				}
			}
			if problems := fmt.Sprint(s.in.Status().Problems); !strings.Contains(problems, secret) {
				t.Errorf("while an entity does %q, the status has only %s", does, problems)
			}
		})
	}
}

func TestOwnRefusalsKeepTheirStatusAndText(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		s.want(s.do("POST /carts/1", `{"Item":"sold"}`), 422, `{"status":422,"code":"refused","detail":"sold out"}`)
		for c, text := range map[mishap]string{
			{"call", "", "declined"}:                 "the card is declined",
			{"call", "%v", "declined"}:               "pay: the card is declined",
			{"call through another", "", "declined"}: "pay: the card is declined",
			{"call", "own words", "final"}:           "the payment has failed",
			{"cycle", "own words", ""}:               "the payment has failed",
			{"call", "same words", "no"}:             "the bank has said no",
		} {
			s.want(s.do("POST /mishaps/1", c.json()), 422, `"detail":"`+text+`"}`)
		}
		s.want(s.do("POST /checkouts/1", `{"Input":{"Card":"declined"}}`), 204, "")
		s.want(s.do("GET /checkouts/1", ""), 422, "the saga was undone: step payment: the card is declined")
		s.want(s.do("GET /checkouts/2", ""), 404, `"code":"not_found","detail":"there is no such entity"}`)
		if lines := s.log.All(); len(lines) > 0 {
			t.Errorf("the log has %v", lines)
		}

		// Config.Status chooses for a fault only among the statuses of the server.
		s.config.Status = func(err error) int {
			return map[bool]int{true: 504, false: 409}[errors.Is(err, entity.ErrGaveUp)]
		}
		s.mux.Handle("POST /own/{id}", web.Tell[mishap](s.in, s.config))
		s.want(s.do("POST /own/1", mishap{"call", "", "declined"}.json()), 409, "declined")
		s.wantHidden(s.do("POST /own/1", mishap{"call", "", "down"}.json()), 504, secret)
		s.wantHidden(s.do("POST /own/1", mishap{Does: "panic"}.json()), 500, secret)
	})
}

func TestFaultStaysOneOnEveryMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, shopApp(&bug{}), 2)
		for i := range 2 {
			for _, m := range []mishap{{"call", "%v", "final"}, {Does: "cycle after an effect"}} {
				err := entity.Tell(t.Context(), c.Member(i), "1", m)
				if _, rejected := errors.AsType[*sheaf.RefusedError](err); !rejected || sheaf.Refusal(err) != nil {
					t.Errorf("member %d, %v: got %v, want a rejection that is no refusal", i, m, err)
				}
			}
			err := entity.Tell(t.Context(), c.Member(i), "1", mishap{"call", "", "declined"})
			if refusal := sheaf.Refusal(err); !errors.Is(refusal, errDeclined) {
				t.Errorf("member %d: the refusal in %v is %v", i, err, refusal)
			}
		}
	})
}

func TestPanicIsNotRememberedUnderItsKey(t *testing.T) {
	t.Parallel()
	for name, disk := range map[string]func(string) backend.Config{"journal": backend.Disk, "epochs": backend.Local} {
		for _, queued := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " queued ", queued), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					state := disk(t.TempDir())
					s := openShop(t.Context(), t, state)
					if queued {
						go s.do("POST /mishaps/1", `{"Does":"sleep and refuse"}`)
						<-time.After(time.Second)
					}
					s.bug.Store(true)
					s.wantHidden(s.do("POST /carts/1", `{}`, key, "a"), 500, secret)
					s.bug.Store(false)
					s.want(s.do("POST /carts/1", `{}`, key, "a"), 200, "1")
					s.want(s.do("POST /carts/1", `{}`, key, "a"), 200, "1")
					if err := s.in.Close(t.Context()); err != nil {
						t.Fatal(err)
					}
					s = openShop(t.Context(), t, state)
					s.want(s.do("POST /carts/1", `{}`, key, "a"), 200, "1")
				})
			})
		}
	}
}

func TestPanicOfAStreamAppIsAFaultAndIsNotRemembered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		in, err := sheaf.Open(t.Context(), sheaf.Config{}, sheaf.App[int, int, int]{
			Name: "sum",
			KeyOf: func(n int) int {
				if n < 0 {
					panic(secret)
				}
				return 0
			},
			Update: func(t *sheaf.Turn, sum *int, n int) error {
				*sum += n
				if s.bug.Load() {
					panic(secret)
				}
				sheaf.Answer(t, *sum)
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(t.Context())
		s.mux.Handle("POST /sum", web.Questions[int](in, web.Config[int]{Logger: s.config.Logger}))
		s.wantHidden(s.do("POST /sum", "-1"), 500, secret)
		s.bug.Store(true)
		s.wantHidden(s.do("POST /sum", "5", key, "a"), 500, secret)
		s.bug.Store(false)
		s.want(s.do("POST /sum", "5", key, "a"), 200, "5")
		s.want(s.do("POST /sum", "5", key, "a"), 200, "5")
	})
}

func TestWithoutALoggerTheServersLogHasTheID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.Config{})
		s.mux.Handle("POST /plain/{id}", web.Tell[mishap](s.in, web.Config[entity.Event]{}))
		var lines strings.Builder
		ctx := context.WithValue(t.Context(), http.ServerContextKey, &http.Server{ErrorLog: log.New(&lines, "", 0)})
		got := s.doWithin(ctx, "POST /plain/a%0Ab", `{"Does":"panic"}`)
		line := lines.String()
		hasBoth := got.ID != "" && strings.Contains(line, got.ID) && strings.Contains(line, secret)
		if !hasBoth || strings.Count(line, "\n") != 1 {
			t.Errorf("got %s, and the log has %q", got.body, line)
		}
	})
}

func TestHealthyWaitIsNoFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openShop(t.Context(), t, backend.InProcess())
		for range 3 {
			got := s.doWithin(t.Context(), "POST /mishaps/1", mishap{Does: "wait"}.json(), "Idempotency-Key", "1")
			s.wantHidden(got, 503, "waits in the entity")
		}
		if s.log.FilterMessage("a command still waits").FilterLevelExact(zap.InfoLevel).Len() != s.log.Len() {
			t.Errorf("the log has %v, want only that the command still waits", s.log.All())
		}
	})
}
