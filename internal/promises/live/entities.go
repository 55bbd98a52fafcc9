package live

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/view"
)

// Wallet is a kind of the apps of entities.
type Wallet struct{ Cents int64 }

type (
	kinds struct {
		Wallet *Wallet
		Payout *Payout
	}

	topUp    struct{ Cents int64 } // is refused if negative, and answered with the balance
	empty    struct{}
	unlisted struct{} // the app does not know it
)

// Answer implements [entity.Question].
func (c topUp) Answer(_ *entity.Turn, w *Wallet) (int64, error) {
	if c.Cents < 0 {
		return 0, errNegative
	}
	w.Cents += c.Cents
	return w.Cents, nil
}

// Apply implements [entity.Command].
func (empty) Apply(_ *entity.Turn, w *Wallet) error {
	w.Cents = 0
	return nil
}

// Apply implements [entity.Command].
func (unlisted) Apply(*entity.Turn, *Wallet) error { return nil }

// addEntityRoutes adds the facts of web.Ask, web.Tell, web.Watch, and web.Events for entities.
func addEntityRoutes(ctx context.Context, facts surface.Facts) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	app := entity.App[kinds]("wallets", entity.Answers[topUp](), entity.Applies[empty]())
	in, err := sheaf.Open(ctx, sheaf.Config{}, app)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()
	all, err := view.Of(ctx, in, nil)
	if err != nil {
		return err
	}
	defer all.Close()

	// Each handler also has a route without the wildcard.
	mux := http.NewServeMux()
	for name, handler := range map[string]http.Handler{
		"ask":      web.Ask[topUp](in, web.Config[entity.Event]{}),
		"tell":     web.Tell[empty](in, web.Config[entity.Event]{}),
		"unlisted": web.Tell[unlisted](in, web.Config[entity.Event]{}),
		"events":   web.Events(in, web.Config[entity.Event]{}),
		"watch":    web.Watch(all, func(w *Wallet) int64 { return w.Cents }),
	} {
		mux.Handle("/sheaf/"+name, handler)
		mux.Handle("/sheaf/"+name+"/{id}", handler)
	}
	return site{facts, "entities", mux, nil}.add(ctx, entityRequests())
}

// entityRequests returns the requests to entities. Their order matters, since some repeat a key.
func entityRequests() []request {
	const (
		post, media = http.MethodPost, "application/json"
		good        = `{"Cents":1}`
	)
	// The columns are the name, method, path, type of the body, idempotency key and body.
	return []request{
		{"web.Ask POST a question", post, "ask/ann", media, "", good},
		{"web.Ask PUT without a type", http.MethodPut, "ask/ann", "", "", good},
		{"web.Ask POST without a type", post, "ask/ann", "", "", good},
		{"web.Ask POST a refused question", post, "ask/ann", media, "", `{"Cents":-1}`},
		{"web.Ask POST an unknown field", post, "ask/ann", media, "", `{"Cent":1}`},
		{"web.Ask POST without an id", post, "ask", media, "", good},
		{"web.Ask POST with a key", post, "ask/ann", media, "first", good},
		{"web.Ask POST with that key again", post, "ask/ann", media, "first", good},
		{"web.Ask POST with that key and another body", post, "ask/ann", media, "first", `{"Cents":2}`},
		{"web.Ask GET", http.MethodGet, "ask/ann", "", "", ""},
		{"web.Tell POST a command", post, "tell/ann", media, "", "{}"},
		{"web.Tell DELETE without a body", http.MethodDelete, "tell/ann", "", "", ""},
		{"web.Tell POST an unknown command", post, "unlisted/ann", media, "", "{}"},
		{"web.Events POST a command", post, "events", media, "", `{"Entity":"Wallet/ann","Command":"empty"}`},
		{"web.Events POST an unknown command", post, "events", media, "", `{"Entity":"Wallet/ann","Command":"x"}`},
		{"web.Watch HEAD", http.MethodHead, "watch/ann", "", "", ""},
		{"web.Watch GET without an id", http.MethodGet, "watch", "", "", ""},
	}
}
