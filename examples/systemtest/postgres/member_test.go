//go:build cloud && unix

package postgres_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/remote/gossip"
)

// This file is the program of a member, in two releases. The test's own binary runs it.

const (
	memberVariable = "SHEAF_TEST_MEMBER"
	vnodes         = 12
	anyPort        = "127.0.0.1:0"
)

// settings are those of one process.
type settings struct {
	ID, Store string
	Seeds     []string
	Version   int
	File      string // of SQLite; empty for PostgreSQL
	Schema    string
}

// addresses are the first line of a process.
type addresses struct{ HTTP, Gossip string }

func TestMain(m *testing.M) {
	text := os.Getenv(memberVariable)
	if text == "" {
		os.Exit(m.Run())
	}
	var s settings
	must(json.Unmarshal([]byte(text), &s))
	if s.Version == 1 {
		runFirstRelease(s)
	} else {
		runSecondRelease(s)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Count is what both releases know of an order. It has as many lines.
type Count struct{ N int64 }

func (c *Count) count() *Count { return c }

type counted[O any] interface {
	*O
	count() *Count
}

// Raising is the command raise, for the order of any release. A repetition changes nothing, however late it is.
type Raising[O any, P counted[O]] struct{ To int64 }

func (c Raising[O, P]) Apply(t *entity.Turn, o *O) error {
	for own := P(o).count(); own.N < c.To; own.N++ {
		entity.Use[*entity.Collection[O, int64, string]](t).Put(t, own.N, "a line")
	}
	return nil
}

func runFirstRelease(s settings) {
	type Order struct{ Count }
	type kinds struct{ Order *Order }
	type raise struct{ Raising[Order, *Order] }
	runMember[kinds, Order](s, func(to int64) raise { return raise{Raising[Order, *Order]{to}} })
}

func runSecondRelease(s settings) {
	type Order struct {
		Count
		Gift bool
	}
	type kinds struct{ Order *Order }
	type raise struct{ Raising[Order, *Order] }
	runMember[kinds, Order](s, func(to int64) raise { return raise{Raising[Order, *Order]{to}} })
}

// runMember serves until SIGTERM. It opens its mirror only when it is asked to.
func runMember[U, O any, C entity.Command[O]](s settings, raise func(int64) C) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	lines := entity.NewCollection[O, int64, string]("lines")
	app := entity.NewApp[U]("shop", lines.Part(), entity.Provide(lines), entity.Applies[C]())
	app.Version = s.Version
	app.Reversible = true
	cfg, membership := s.config()
	in, err := sheaf.Open(ctx, cfg, app)
	must(err)

	var db atomic.Pointer[query.DB]
	var build build
	mux := http.NewServeMux()
	handle(mux, "/raise", func(r *http.Request) (any, error) {
		to, err := strconv.ParseInt(r.FormValue("to"), 10, 64)
		must(err)
		return nil, entity.Tell[O](r.Context(), in, r.FormValue("id"), raise(to))
	})
	handle(mux, "/open", func(r *http.Request) (any, error) {
		build.stalls = r.Form.Has("stalls")
		oneVnode := mirror.WithLimits(r.Context(), mirror.Limits{Entries: 1, Bytes: 1})
		opened, err := query.Open(oneVnode, in, build.watch(s.engine()), `CREATE INDEX by_n ON "order" (N)`)
		db.Store(opened)
		return nil, err
	})
	handle(mux, "/order", func(r *http.Request) (any, error) { // the table may be that of the other release
		return query.Select[O](r.Context(), db.Load(), `SELECT * FROM "order" WHERE _id = $1`, r.FormValue("id"))
	})
	handle(mux, "/sums", func(r *http.Request) (any, error) {
		return query.Select[sums](r.Context(), db.Load(), `SELECT count(*) AS orders, sum(N) AS n,
			(SELECT count(*) FROM order_lines) AS lines FROM "order"`)
	})
	handle(mux, "/gifts", func(r *http.Request) (any, error) {
		return query.Select[int64](r.Context(), db.Load(), `SELECT count(*) FROM "order" WHERE NOT Gift`)
	})
	handle(mux, "/build", func(*http.Request) (any, error) { return build.report(), nil })
	handle(mux, "/members", func(*http.Request) (any, error) { return len(in.Status().Members), nil })

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", anyPort)
	must(err)
	go func() { must((&http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}).Serve(listener)) }()
	must(json.NewEncoder(os.Stdout).Encode(addresses{listener.Addr().String(), membership.Address()}))

	select {
	case <-ctx.Done():
	case <-in.Done():
	}
	grace, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	must(in.Close(grace))
}

type sums struct{ Orders, N, Lines int64 }

func handle(mux *http.ServeMux, path string, answer func(*http.Request) (any, error)) {
	mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		must(r.ParseForm())
		reply, err := answer(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(reply) // it fails only if the client has left
	})
}

// config makes the gossip itself, which then tells its port.
func (s settings) config() (sheaf.Config, *gossip.Gossip) {
	state := backend.ObjectStore(s.Store, s.ID)
	state.Discovery = backend.DiscoveryDynamic
	state.VnodeCapacity = vnodes
	state.Cluster.Listen = anyPort
	membership, err := gossip.New(remote.GossipConfig{
		Cluster: "shop", App: "shop", Listen: anyPort, Seeds: s.Seeds, Capacity: vnodes, Format: 1,
	})
	must(err)
	return sheaf.Config{State: state, Membership: membership}, membership
}

func (s settings) engine() query.Engine {
	if s.File != "" {
		return sqlite.File(s.File)
	}
	config, err := pgx.ParseConfig(os.Getenv("SHEAF_TEST_POSTGRES"))
	must(err)
	config.RuntimeParams["search_path"] = s.Schema
	return query.Postgres(stdlib.OpenDB(*config), "Order")
}

// build looks at the stored position before each step of a mirror, until that is built.
type build struct {
	mirror.Engine
	stalls bool // it takes no step beyond half of the vnodes

	mu       sync.Mutex
	progress progress
}

type progress struct {
	Done      []int // the vnodes that the mirror has had, at each look
	IsStalled bool
}

func (b *build) watch(e query.Engine) query.Engine {
	open := mirror.OpenerOf(&e)
	mirror.SetOpener(&e, func(ctx context.Context, folder string) (_ mirror.Engine, err error) {
		b.Engine, err = open(ctx, folder)
		return b, err
	})
	return e
}

// Writer implements [mirror.Engine].
func (b *build) Writer() *sql.DB {
	if b.look() {
		select {} // until the kill
	}
	return b.Engine.Writer()
}

func (b *build) look() (isStalled bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(b.progress.Done, vnodes) {
		done := b.vnodesDone()
		b.progress.Done = append(b.progress.Done, done)
		b.progress.IsStalled = b.stalls && done >= vnodes/2
	}
	return b.progress.IsStalled
}

func (b *build) vnodesDone() int {
	var text []byte
	if b.Readers().QueryRowContext(context.Background(), "SELECT at FROM _sheaf").Scan(&text) != nil {
		return 0 // it has no position yet
	}
	var at struct{ Epochs []uint64 }
	must(json.Unmarshal(text, &at))
	return vnodes - len(slices.DeleteFunc(at.Epochs, func(epoch uint64) bool { return epoch > 0 }))
}

func (b *build) report() progress {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.progress
}
