//go:build slow

package queries_test

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
	"github.com/sheaf-go/sheaf/saga"
)

type Order struct {
	Customer string
	Cents    int
	Paid     bool
	Placed   time.Time
}

type (
	kinds struct {
		Order *Order
		Trip  *Trip
	}
	Trip  struct{ Saga saga.State }
	place struct{ Customer string }
)

func (c place) Apply(t *entity.Turn, o *Order) error {
	*o = Order{Customer: c.Customer, Cents: 100, Placed: t.Now()}
	return nil
}

func openMirror(ctx context.Context, in *entity.Instance[kinds]) (*query.DB, error) {
	db, err := query.Open(ctx, in, sqlite.Default(),
		`CREATE INDEX by_customer ON "order" (_tenant, Customer, Placed, _id)`)
	return db, err
}

func unpaidOf(ctx context.Context, db *query.DB, who string) ([]Order, error) {
	unpaid, err := query.Select[Order](ctx, db, `SELECT * FROM "order" WHERE Customer = $1 AND NOT Paid`, who)
	return unpaid, err
}

type Row struct {
	ID string // takes _id
	Order
}

func page(ctx context.Context, db *query.DB, tenant, customer string, last Row) ([]Row, error) {
	if last.ID == "" { // the first page
		last.Placed = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	return query.Select[Row](ctx, db, `SELECT * FROM "order"
		WHERE _tenant = $1 AND Customer = $2 AND (Placed, _id) < ($3, $4)
		ORDER BY Placed DESC, _id DESC LIMIT 20`, tenant, customer, last.Placed, last.ID)
}

type Day struct {
	Day   string
	Cents int
}

func revenue(ctx context.Context, db *query.DB) ([]Day, error) {
	return query.Select[Day](ctx, db.MaxAge(time.Minute), `
		SELECT date(timezone($1, Placed)) AS day, sum(Cents) AS cents
		FROM "order" GROUP BY 1 ORDER BY 1`, "America/New_York")
}

func search(ctx context.Context, db *query.DB, form url.Values, zone *time.Location) ([]Row, error) {
	day, err := time.ParseInLocation(time.DateOnly, form.Get("day"), zone)
	if err != nil {
		return nil, err
	}
	return query.Select[Row](ctx, db, `SELECT * FROM "order"
		WHERE Placed >= $1 AND Placed < $2 AND strpos(lower(Customer), lower($3)) > 0`,
		day, day.AddDate(0, 0, 1), form.Get("name"))
}

func count(ctx context.Context, db *query.DB, onlyUnpaid bool, who string) (n int, _ error) {
	text := `SELECT count(*) FROM "order" WHERE Customer = $1`
	if onlyUnpaid {
		text += ` AND NOT Paid`
	}
	err := db.Read(ctx, func(tx *sql.Tx) error { return tx.QueryRowContext(ctx, text, who).Scan(&n) })
	return n, err
}

func openShared(ctx context.Context, in *entity.Instance[kinds], pool *sql.DB) (*query.DB, error) {
	db, err := query.Open(ctx, in, query.Postgres(pool, "Order", "Trip"))
	return db, err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// inShop runs a test in virtual time, which begins at midnight in UTC.
func inShop(t *testing.T, test func(*testing.T, *entity.Instance[kinds], *query.DB)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		state := backend.Disk(t.TempDir())
		state.VnodeCapacity = 2
		trips := saga.New(time.Hour, saga.Wait[Trip]("approval", time.Hour))
		app := entity.NewApp[kinds]("shop", entity.Applies[place](), trips)
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, app)
		must(t, err)
		db, err := openMirror(t.Context(), in)
		must(t, err)
		defer func() {
			must(t, in.Close(t.Context()))
			<-time.After(time.Second) // the actor system ends a moment later
		}()
		test(t, in, db)
	})
}

func TestOrdersAreListedAndSummed(t *testing.T) {
	inShop(t, func(t *testing.T, in *entity.Instance[kinds], db *query.DB) {
		ctx := t.Context()
		must(t, entity.Tell(ctx, in, "other/1", place{"ann"}))
		for n := range 23 {
			must(t, entity.Tell(ctx, in, fmt.Sprintf("acme/%02d", n), place{"ann"}))
		}
		unpaid, err := unpaidOf(ctx, db, "ann")
		must(t, err)
		expect(t, len(unpaid), 24)

		first, err := page(ctx, db, "acme", "ann", Row{})
		must(t, err)
		second, err := page(ctx, db, "acme", "ann", first[19])
		must(t, err)
		expect(t, []any{first[0].ID, len(second), second[2].ID}, []any{"acme/22", 3, "acme/00"})

		days, err := revenue(ctx, db)
		must(t, err)
		expect(t, days, []Day{{"1999-12-31", 2400}})
		n, err := count(ctx, db, true, "ann")
		must(t, err)
		expect(t, n, 24)

		for name, want := range map[string]int{"AN": 24, "%": 0, "\x00": 0} {
			found, err := search(ctx, db, url.Values{"day": {"2000-01-01"}, "name": {name}}, time.UTC)
			must(t, err)
			expect(t, len(found), want)
		}

		if _, err := openShared(ctx, in, nil); err == nil {
			t.Error("a mirror has opened without a pool")
		}
	})
}

func TestSagasAreSelectedByTheirStatus(t *testing.T) {
	inShop(t, func(t *testing.T, in *entity.Instance[kinds], db *query.DB) {
		ctx := t.Context()
		must(t, entity.Tell(ctx, in, "rome", saga.Start[Trip]{}))
		must(t, entity.Tell(ctx, in, "oslo", saga.Start[Trip]{}))
		must(t, entity.Tell(ctx, in, "oslo", saga.Signal[Trip]{Step: "approval"}))

		running, err := query.Select[string](ctx, db, `SELECT _id FROM trip WHERE saga_status = $1`, saga.Running)
		must(t, err)
		expect(t, running, []string{"rome"})
	})
}
