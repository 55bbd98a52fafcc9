// Package querytest has the tests that package query must pass on every engine. Package sqlite runs them, and the
// module of the examples does so on a real PostgreSQL.
package querytest

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/query"
)

// Kinds are those of the shop.
type Kinds struct {
	Order  *Order
	Secret *Secret
}

// Order is the kind that the tests query.
type Order struct {
	Customer string
	Cents    int64
	Paid     bool
	Placed   time.Time
	Token    string `cbor:"Token" json:"-"`
}

// Secret is a kind that no mirror of these tests has.
type Secret struct{ Text string }

// Line is a row of an order.
type Line struct {
	Item  string
	Count int
}

//nolint:gochecknoglobals // collections hold no rows
var (
	lines = entity.NewCollection[Order, string, Line]("lines")
	notes = entity.NewCollection[Order, entity.Seq, string]("notes")
)

// Put replaces an order.
type Put struct{ Order Order }

// Apply implements [entity.Command].
func (c Put) Apply(_ *entity.Turn, o *Order) error {
	*o = c.Order
	return nil
}

// Delete removes an order with its rows.
type Delete struct{}

// Apply implements [entity.Command].
func (Delete) Apply(t *entity.Turn, _ *Order) error {
	t.Delete()
	return nil
}

// edit changes the rows of an order.
type edit struct {
	Lines   map[string]Line
	Deleted []string
	Notes   []string
	Keeps   int64 // so many notes
}

func (c edit) Apply(t *entity.Turn, o *Order) error {
	o.Paid = true
	for key, line := range c.Lines {
		lines.Put(t, key, line)
	}
	for _, key := range c.Deleted {
		lines.Delete(t, key)
	}
	for _, note := range c.Notes {
		notes.Trim(t, entity.Append(t, notes, note)-entity.Seq(c.Keeps)+1)
	}
	return nil
}

type hide struct{ Text string }

func (c hide) Apply(_ *entity.Turn, s *Secret) error {
	s.Text = c.Text
	return nil
}

// count runs a query in its turn, with the DB that is in a map under its id.
type count struct{}

func (count) Answer(t *entity.Turn, _ *Order) (isRefused bool, _ error) {
	db, _ := inTurns.Load(t.ID())
	_, err := query.Select[int](context.Background(), db.(*query.DB), `SELECT count(*) FROM "order"`)
	return errors.Is(err, query.ErrInTurn), nil
}

// Instance runs the shop.
type Instance = sheaf.Instance[string, entity.Event, entity.State[Kinds]]

// App returns the shop.
func App(name string) sheaf.App[string, entity.Event, entity.State[Kinds]] {
	return entity.NewApp[Kinds](name, lines.Part(), notes.Part(), entity.Applies[Put](), entity.Applies[Delete](),
		entity.Applies[edit](), entity.Applies[hide](), entity.Answers[count]())
}

// Shop is an instance with a mirror.
type Shop struct {
	*testing.T
	In *Instance
	DB *query.DB
}

// Open opens the shop in a directory, without a mirror. The test's end closes it.
func Open(t *testing.T, dir string) Shop {
	t.Helper()
	return Shop{T: t, In: open(t, dir, App("shop"))}
}

func open[K sheaf.Key, E, S any](t *testing.T, dir string, app sheaf.App[K, E, S]) *sheaf.Instance[K, E, S] {
	t.Helper()
	state := backend.Disk(dir)
	state.VnodeCapacity = 8
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: state, Log: zap.NewNop()}, app)
	Check(t, err)
	t.Cleanup(func() { Check(t, in.Close(context.Background())) })
	return in
}

// Mirror returns the shop with a mirror of its orders, whose steps are small.
func (s Shop) Mirror(e query.Engine, statements ...string) Shop {
	s.Helper()
	var err error
	s.DB, err = query.Open(smallSteps(s.Context()), s.In, e.Only("Order"), statements...)
	Check(s.T, err)
	return s
}

func smallSteps(ctx context.Context) context.Context {
	return mirror.WithLimits(ctx, mirror.Limits{Entries: 8, Bytes: 1 << 20})
}

// Put stores an order.
func (s Shop) Put(id string, o Order) {
	s.Helper()
	Check(s.T, entity.Tell(s.Context(), s.In, id, Put{o}))
}

// Expect compares the rows of a query, each as its values with a | between them.
func (s Shop) Expect(text string, want ...string) {
	s.Helper()
	expect(s.T, s.DB, text, want...)
}

func expect(t *testing.T, db *query.DB, text string, want ...string) {
	t.Helper()
	got, err := Lines(t.Context(), db, text)
	Check(t, err)
	Equal(t, text, got, want)
}

// Lines returns the rows of a query as Expect takes them.
func Lines(ctx context.Context, db *query.DB, text string) (all []string, _ error) {
	err := db.Read(ctx, func(tx *sql.Tx) error {
		found, err := tx.QueryContext(ctx, text)
		if err != nil {
			return err
		}
		defer found.Close()
		names, err := found.Columns()
		if err != nil {
			return err
		}
		for found.Next() {
			line, err := lineOf(found, len(names))
			if err != nil {
				return err
			}
			all = append(all, line)
		}
		return found.Err()
	})
	return all, err
}

func lineOf(found *sql.Rows, width int) (string, error) {
	values := make([]sql.NullString, width)
	places := make([]any, width)
	for i := range values {
		places[i] = &values[i]
	}
	err := found.Scan(places...)
	texts := make([]string, width)
	for i, v := range values {
		if texts[i] = v.String; !v.Valid {
			texts[i] = "NULL"
		}
	}
	return strings.Join(texts, "|"), err
}

// Problems returns the texts of the problems of a kind.
func (s Shop) Problems(kind api.ProblemKind) (texts string) {
	for _, p := range s.In.Status().Problems {
		if p.Kind == kind {
			texts += p.Err.Error() + "\n"
		}
	}
	return texts
}

// Check ends a test after an error.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Equal ends a test if two values differ.
func Equal[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s:\n got %.300v\nwant %.300v", what, got, want)
	}
}

// Refused ends a test unless an error has a text.
func Refused(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want one with %q", err, text)
	}
}
