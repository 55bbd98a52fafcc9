package blocks

import (
	"context"
	"database/sql"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
	"github.com/sheaf-go/sheaf/query"
)

var (
	in    *entity.Instance[struct{ Stock *shop.Stock }]
	rates interface{ Of(context.Context) int }
	later func()
	db    *query.DB
	ctx   context.Context
)

type wrong struct{}

func (wrong) Apply(t *entity.Turn, o *shop.Order) error {
	time.Sleep(time.Second)                                  // want `use t.Sleep`
	_, _ = entity.Ask(context.TODO(), in, "a", shop.Count{}) // want `entity.Ask in a turn`
	shop.Fetch()                                             // want `http.Get in a turn`
	o.Cents = rates.Of(context.TODO())                       // want `rates.Of in a turn`
	return nil
}

type queries struct{}

func (queries) Apply(*entity.Turn, *shop.Order) error {
	_, _ = query.Open(ctx, in, query.Engine{})           // want `query.Open cannot run in a turn`
	_, _ = query.Select[int](ctx, db, "SELECT 1")        // want `query.Select cannot run in a turn`
	_ = db.Read(ctx, func(*sql.Tx) error { return nil }) // want `query.DB.Read cannot run in a turn`
	_, _ = count()                                       // want `query.Select cannot run in a turn`
	return nil
}

func count() ([]int, error) { return query.Select[int](ctx, db.MaxAge(time.Minute), "SELECT 1") }

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	t.Log().InfoContext(context.TODO(), "fine")
	return t.Sleep(time.Second)
}
