//go:build slow

package collections_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	kinds struct {
		Customer *Customer
		Order    *Order
	}
	Customer struct{}
	Order    struct {
		Customer string
		Placed   time.Time
	}
	place struct{ Customer string }
	ship  struct{}
)

func (c place) Apply(t *entity.Turn, o *Order) error {
	*o = Order{c.Customer, t.Now()}
	entity.Send(t, o.Customer, Summary{t.ID(), "placed", o.Placed})
	return nil
}

func (ship) Apply(t *entity.Turn, o *Order) error {
	entity.Send(t, o.Customer, Summary{t.ID(), "shipped", o.Placed})
	return nil
}

type Summary struct {
	Order, Status string
	Placed        time.Time
}

var changes = entity.NewCollection[Customer, entity.Seq, Summary]("changes")

func (s Summary) Apply(t *entity.Turn, _ *Customer) error {
	n := entity.Append(t, changes, s)
	changes.Trim(t, n-999) // keeps 1,000 rows
	return nil
}

// lastChange returns the cursor from which a browser follows the list. Read it before the first page.
// Each event then adds or replaces the line of its order, and a later page adds only the orders that have
// no line yet.
func lastChange(ctx context.Context, in *entity.Instance[kinds], customer string) (cursor string, _ error) {
	for row, err := range entity.Read(ctx, in, changes, customer, entity.Span[entity.Seq]{Backward: true}) {
		return row.Cursor, err
	}
	return "", nil
}

func signedIn(_ *http.Request, id *string, _ any) (string, error) {
	*id = "ann"
	return *id, nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open is for virtual time.
func open[U any](t *testing.T, dir string, app sheaf.App[string, entity.Event, entity.State[U]]) *entity.Instance[U] {
	t.Helper()
	state := backend.Disk(dir)
	state.VnodeCapacity = 2
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, app)
	must(t, err)
	t.Cleanup(func() {
		must(t, in.Close(context.Background()))
		<-time.After(time.Second) // the actor system ends a moment later
	})
	return in
}

func TestListOfOrdersIsLive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		in := open(t, t.TempDir(), entity.NewApp[kinds]("shop",
			changes.Part(), entity.Applies[place](), entity.Applies[ship](), entity.Applies[Summary]()))
		for n := range 3 {
			must(t, entity.Tell(ctx, in, fmt.Sprint(n), place{"ann"}))
			<-time.After(time.Second)
		}
		cursor, err := lastChange(ctx, in, "ann")
		must(t, err)
		must(t, entity.Tell(ctx, in, "2", ship{}))
		<-time.After(time.Second)

		mux, w := http.NewServeMux(), httptest.NewRecorder()
		live := web.Follow(in, changes, func(row entity.Item[entity.Seq, Summary]) Summary { return row.Value })
		mux.Handle("GET /my/orders/live", web.Guard(live, signedIn))
		mux.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/my/orders/live?after="+cursor, nil))
		if got := w.Body.String(); strings.Count(got, "data:") != 1 || !strings.Contains(got, `"2","Status":"shipped"`) {
			t.Errorf("the browser gets %q, want only the shipment", got)
		}
	})
}
