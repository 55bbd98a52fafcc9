//go:build slow && unix

package edge_test

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/service"
)

// This file has the service: accounts that pay each other, with a statement, a profile and a saga.

type (
	kinds struct {
		Account *Account
		Loan    *Loan
	}
	Account struct {
		Cents   int64
		Profile profile
		Figures Figures
	}
	Entry struct {
		From, Memo string
		Cents      int16
	}
	Loan struct {
		Saga  saga.State
		Cents int32
		User  string `sheaf:"readonly"`
	}

	transfer struct {
		To, Memo string
		Cents    int16
		By       string `sheaf:"readonly"`
	}
	credit Entry

	// profile has types that are hard to describe.
	profile struct {
		Since  time.Time `json:",omitzero"`
		Ref    uuid.UUID
		Number int64 `json:"number,string"`
		Photo  []byte
		Colour [3]uint8
		Limits map[string]*float32
		Groups []group
	}
	group struct {
		Name   string
		Within []group `json:",omitempty"`
	}
)

var (
	statement    = entity.NewCollection[Account, entity.Seq, Entry]("statement")
	errNoPayment = errors.New("pay at least a cent")
)

func (c transfer) Answer(t *entity.Turn, a *Account) (int64, error) {
	if c.Cents < 1 {
		return 0, errNoPayment
	}
	a.Cents -= int64(c.Cents)
	_, err := entity.TellStep(t, "acme/"+c.To, credit{t.ID(), c.Memo, c.Cents}).Stays().Wait()
	return a.Cents, err
}

func (c credit) Apply(t *entity.Turn, a *Account) error {
	a.Cents += int64(c.Cents)
	entity.Append(t, statement, Entry(c))
	return nil
}

func (c profile) Answer(_ *entity.Turn, a *Account) (profile, error) {
	a.Profile = c
	return c, nil
}

func serve(version int) {
	loans := saga.New(time.Hour, saga.Wait[Loan]("approval", time.Hour))
	app := entity.NewApp[kinds]("wallet",
		statement.Part(), entity.Answers[transfer](), entity.Applies[credit](), entity.Answers[profile](),
		entity.Answers[Figures](), loans)
	app.Errors = []error{errNoPayment}
	app.Version = version
	service.Main(app, sheaf.Config{Epoch: 20 * time.Millisecond}, monitor.Options{}, routes)
}

func inAcme(_ *http.Request, id *string, command any) (string, error) {
	*id = "acme/" + *id
	if c, is := command.(*transfer); is {
		c.By = "ann"
	}
	return "ann", nil
}

func routes(_ context.Context, in *entity.Instance[kinds]) (http.Handler, error) {
	config := web.Config[entity.Event]{Reasons: map[string]error{"no_payment": errNoPayment}}
	show := func(row entity.Item[entity.Seq, Entry]) Entry { return row.Value }
	account := func(ctx context.Context, id string, _ struct{}) (Account, error) {
		return entity.Get[Account](ctx, in, id)
	}
	loan := func(ctx context.Context, id string, _ struct{ Rate *float64 }) (saga.Status, error) {
		l, err := entity.Get[Loan](ctx, in, id)
		return l.Saga.Status, err
	}

	api, mux := map[string]http.Handler{}, http.NewServeMux()
	for pattern, route := range map[string]http.Handler{
		"POST /accounts/{id}/transfers": web.Ask[transfer](in, config),
		"PUT /accounts/{id}/profile":    web.Ask[profile](in, config),
		"GET /accounts/{id}":            web.Get(config, account),
		"GET /accounts/{id}/statement":  web.Read(in, config, statement, show),
		"GET /accounts/{id}/live":       web.Follow(in, statement, show),
		"PUT /accounts/{id}/figures":    web.Ask[Figures](in, config),
		"POST /loans/{id}":              web.Tell[saga.Start[Loan]](in, config),
		"GET /loans/{id}":               web.Get(config, loan),
	} {
		api[pattern] = web.Guard(route, inAcme)
	}
	api["GET /search"] = web.Get(config, echoSearch)
	api["GET /tiers"] = listTiers()
	for pattern, route := range api {
		mux.Handle(pattern, route)
	}
	mux.Handle("GET /openapi.json", web.OpenAPI(api, `{"info": {"title": "Wallet"}}`))
	mux.HandleFunc("GET /sheaf.js", web.Script)
	mux.HandleFunc("GET /sheaf.d.ts", web.Script)
	return mux, nil
}
