package web_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// This file has a shop for several tenants, in which everything that fails has a secret.

const secret = "Qz7kLp9"

type (
	shopKinds struct {
		Cart     *Cart
		Checkout *Checkout
	}
	Cart struct {
		Items []string
		User  string
	}
	Checkout struct {
		Saga saga.State
		Card string
	}

	// buy is the usual command.
	buy struct{ Item, User string }
	// mishap fails in the way that Does names, and returns the error as Wraps says.
	mishap struct{ Does, Wraps, With string }
	charge struct{ Card string }

	// bug makes commands panic while it is set.
	bug struct{ atomic.Bool }
)

var errDeclined = errors.New("the card is declined")

func (c buy) Answer(t *entity.Turn, cart *Cart) (int, error) {
	if entity.Use[*bug](t).Load() {
		panic(secret)
	}
	if c.Item == "sold" {
		return 0, errors.New("sold out")
	}
	cart.Items = append(cart.Items, c.Item)
	cart.User = c.User
	return len(cart.Items), nil
}

func (c mishap) Apply(t *entity.Turn, cart *Cart) (err error) {
	switch c.Does {
	case "panic":
		panic(secret)
	case "block":
		<-time.After(time.Minute)
	case "wait":
		return t.Until(len(cart.Items) > 0, time.Hour)
	case "sleep":
		_ = t.Sleep(10 * time.Second)
		cart.Items = append(cart.Items, "slept")
	case "sleep and refuse":
		_ = t.Sleep(10 * time.Second)
		return errors.New("too late")
	case "call":
		_, err = entity.CallStep(t, charge{c.With}).Undo(nil).Wait()
	case "call and keep":
		_, err = entity.CallStep(t, charge{c.With}).Stays().Wait()
		return entity.Keep(c.wrap(t, err))
	case "call later":
		entity.Call(t, charge{c.With})
	case "call through another":
		_, err = entity.TellStep(t, "bank", mishap{"call", "%v", c.With}).Stays().Wait()
	case "call through another that refuses":
		_, err = entity.TellStep(t, "bank", mishap{"call", "listed %v", c.With}).Stays().Wait()
	case "ask after an effect":
		_, _ = entity.AskStep(t, "stock", buy{Item: "tea"}).Stays().Wait()
		_, err = entity.AskStep(t, c.With, buy{}).Stays().Wait()
	case "cycle after an effect":
		_, _ = entity.AskStep(t, "stock", buy{Item: "tea"}).Stays().Wait()
		fallthrough
	case "cycle":
		_, err = entity.TellStep(t, t.ID(), mishap{}).Stays().Wait()
	}
	return c.wrap(t, err)
}

// opaque has the text of an error, and hides the error itself.
type opaque struct{ err error }

func (e opaque) Error() string { return e.err.Error() }

func (c mishap) wrap(t *entity.Turn, err error) error {
	switch {
	case err == nil || c.Wraps == "":
		return err
	case c.Wraps == "text":
		return errors.New(err.Error())
	case c.Wraps == "opaque":
		return opaque{err}
	case c.Wraps == "own words":
		t.Log().Warn("no payment", "error", err.Error())
		return errors.New("the payment has failed")
	case strings.HasPrefix(c.Wraps, "listed "):
		return fmt.Errorf("%w: "+strings.TrimPrefix(c.Wraps, "listed "), errDeclined, err)
	case c.Wraps == "same words":
		return errors.New("the bank has said no")
	}
	return fmt.Errorf("pay: "+c.Wraps, err)
}

func (charge) Done(*entity.Turn, *Cart, bool, error) {}

func bank(_ context.Context, _ string, c charge) (bool, error) {
	switch c.Card {
	case "declined":
		return false, entity.Final(errDeclined)
	case "no":
		return false, entity.Final(errors.New("no"))
	case "final":
		return false, entity.Final(fmt.Errorf("post %q: 400", "https://bank.test?key="+secret))
	case "declined again and again":
		return false, fmt.Errorf("%w: %s", errDeclined, secret)
	case "panic":
		panic(secret)
	}
	return false, errors.New("dial " + secret)
}

type shop struct {
	t      *testing.T
	in     *entity.Instance[shopKinds]
	mux    *http.ServeMux
	config web.Config[entity.Event]
	log    *observer.ObservedLogs
	bug    *bug
}

func shopApp(b *bug) sheaf.App[string, entity.Event, entity.State[shopKinds]] {
	limits := entity.CallLimits{GiveUpAfter: 2 * time.Second}
	pay := func(ctx context.Context, id string, c *Checkout) error {
		_, err := bank(ctx, id, charge{c.Card})
		return err
	}
	refund := func(context.Context, string, string, Checkout) error { return nil }
	app := entity.NewApp[shopKinds]("shop",
		entity.Answers[buy](), entity.Answers[echoed](), entity.Applies[mishap](),
		entity.Calls(bank, limits), entity.Provide(b),
		saga.New(time.Hour, saga.Call("payment", pay, refund, limits)))
	app.Errors = []error{errDeclined}
	return app
}

func openShop(ctx context.Context, t *testing.T, state backend.Config) *shop {
	core, logged := observer.New(zap.InfoLevel)
	s := &shop{t: t, mux: http.NewServeMux(), log: logged, bug: &bug{}}
	s.config = web.Config[entity.Event]{Logger: zap.New(core)}
	state.VnodeCapacity = 2
	var err error
	if s.in, err = sheaf.Open(ctx, sheaf.Config{State: state}, shopApp(s.bug)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = s.in.Close(context.Background())
		<-time.After(2 * time.Minute) // a blocked turn and the actor system end later
	})
	guardedRoutes(s.mux, s.in, s.config)
	s.mux.Handle("GET /receipts/{id}", web.Get(s.config, func(ctx context.Context, id string, _ struct{}) (string, error) {
		checkout, err := saga.Result[Checkout](ctx, s.in, id)
		return checkout.Card, err
	}))
	s.mux.Handle("GET /anything/{id}", web.Get(s.config, func(ctx context.Context, id string, _ struct{}) (any, error) {
		checkout, err := entity.Get[Checkout](ctx, s.in, id)
		return map[string]any{"all": []any{&checkout}}, err
	}))
	s.mux.Handle("POST /mishaps/{id}", web.Guard(web.Tell[mishap](s.in, s.config), inTenant))
	s.mux.Handle("POST /checkouts/{id}", web.Tell[saga.Start[Checkout]](s.in, s.config))
	s.mux.HandleFunc("GET /checkouts/{id}", func(w http.ResponseWriter, r *http.Request) {
		if _, err := saga.Result[Checkout](r.Context(), s.in, r.PathValue("id")); err != nil {
			s.config.WriteError(w, r, err)
		}
	})
	return s
}

type session struct{ User, Tenant string }

func sessionOf(r *http.Request) (_ session, known bool) {
	user, tenant, known := strings.Cut(r.Header.Get("Session"), "@")
	return session{user, tenant}, known
}

func buying(r *http.Request, id *string, c *buy) (user string, err error) {
	s, known := sessionOf(r)
	if !known {
		return "", web.Deny(http.StatusUnauthorized, "sign in first")
	}
	*id = s.Tenant + "/" + *id // no tenant's name has a slash
	c.User = s.User
	return s.User, nil
}

func inTenant(r *http.Request, id *string, _ any) (string, error) { return buying(r, id, &buy{}) }

// guardedRoutes has the routes of the guide.
func guardedRoutes(mux *http.ServeMux, in *entity.Instance[shopKinds], config web.Config[entity.Event]) {
	mux.Handle("POST /carts/{id}", web.Guard(web.Ask[buy](in, config), buying))

	cart := web.Get(config, func(ctx context.Context, id string, _ struct{}) (Cart, error) {
		return entity.Get[Cart](ctx, in, id)
	})
	mux.Handle("GET /carts/{id}", web.Guard(cart, inTenant))

	items := web.States(in, func(c *Cart) []string { return c.Items })
	mux.Handle("GET /carts/{id}/items", web.Guard(items, inTenant))
}

// response is what a client has got.
type response struct {
	request string
	header  http.Header
	body    string
	Status  int
	Code    string
	Reason  string
	Detail  string
	ID      string
}

// do makes a request such as "POST /carts/1", as Ann of acme. Headers come as pairs. It waits 20 seconds.
func (s *shop) do(request, body string, headers ...string) response {
	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
	defer cancel()
	return s.doWithin(ctx, request, body, headers...)
}

func (s *shop) doWithin(ctx context.Context, request, body string, headers ...string) response {
	method, path, _ := strings.Cut(request, " ")
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Session", "ann@acme")
	for ; len(headers) > 0; headers = headers[2:] {
		r.Header.Set(headers[0], headers[1])
	}
	s.mux.ServeHTTP(w, r)
	got := response{request: request + " " + body, header: w.Header(), body: strings.TrimSpace(w.Body.String())}
	_ = json.Unmarshal(w.Body.Bytes(), &got) // only a problem has these fields
	got.Status = w.Code
	return got
}

// want checks the status, and a part of the body.
func (s *shop) want(got response, status int, text string) {
	s.t.Helper()
	if got.Status != status || !strings.Contains(got.body, text) {
		s.t.Errorf("%s: got %d %s, want %d with %s", got.request, got.Status, got.body, status, text)
	}
}

// wantHidden checks that a response has a status and no secret, and that the log has a reason under its id.
func (s *shop) wantHidden(got response, status int, reason string) {
	s.t.Helper()
	s.want(got, status, `"id":"`)
	if text := fmt.Sprint(got.header, got.body); strings.Contains(text, secret) || strings.Contains(text, ".go:") {
		s.t.Errorf("%s: the client gets %s", got.request, text)
	}
	lines := s.log.FilterField(zap.String("id", got.ID)).All()
	if len(lines) != 1 || !strings.Contains(fmt.Sprint(lines[0].ContextMap()), reason) {
		s.t.Errorf("%s: the log has %v under the id %q, want one line with %q", got.request, lines, got.ID, reason)
	}
}
