package live

import (
	"context"
	"errors"
	"net/http"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

// trip is a command with a bug.
type trip struct{}

// Apply implements [entity.Command].
func (trip) Apply(*entity.Turn, *Wallet) error { panic("the method has a bug") }

// admitAnn is a hook of web.Guard.
func admitAnn(_ *http.Request, id *string, _ any) (user string, err error) {
	if *id != "ann" {
		return "", web.Deny(http.StatusForbidden, "this is not your wallet")
	}
	return "ann", nil
}

// addGuardedRoutes adds the facts of web.Follow and web.Guard, and of a fault of the server.
func addGuardedRoutes(ctx context.Context, facts surface.Facts) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	app := entity.NewApp[kinds]("wallets", receipts.Part(), entity.Answers[topUp](), entity.Applies[trip]())
	in, err := sheaf.Open(ctx, sheaf.Config{Log: unseenLog()}, app)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()

	quiet := web.Config[entity.Event]{Logger: zap.NewNop()}
	follow := web.Follow(in, receipts, func(row entity.Item[entity.Seq, int64]) int64 { return row.Value })
	mux := http.NewServeMux()
	mux.Handle("/sheaf/follow", follow)
	mux.Handle("/sheaf/follow/{id}", follow)
	mux.Handle("/sheaf/guarded/follow/{id}", web.Guard(follow, admitAnn))
	mux.Handle("/sheaf/guarded/ask/{id}", web.Guard(web.Ask[topUp](in, quiet), admitAnn))
	mux.Handle("/sheaf/trip/{id}", web.Tell[trip](in, quiet))

	const (
		post, media = http.MethodPost, "application/json"
		good        = `{"Cents":1}`
	)
	// The columns are the name, method, path, type of the body, idempotency key and body.
	return site{facts, "entities", mux, nil}.add(ctx, []request{
		{"web.Follow HEAD", http.MethodHead, "follow/ann", "", "", ""},
		{"web.Follow GET without an id", http.MethodGet, "follow", "", "", ""},
		{"web.Guard HEAD an admitted log", http.MethodHead, "guarded/follow/ann", "", "", ""},
		{"web.Guard GET a denied log", http.MethodGet, "guarded/follow/bob", "", "", ""},
		{"web.Guard POST an admitted question", post, "guarded/ask/ann", media, "", good},
		{"web.Guard POST a denied question", post, "guarded/ask/bob", media, "", good},
		{"web.Guard POST an unknown field", post, "guarded/ask/bob", media, "", `{"Cent":1}`},
		{"web.Tell POST a command that panics", post, "trip/ann", media, "", "{}"},
	})
}
