package scanning_test

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
	"github.com/sheaf-go/sheaf/internal/mirror/scanning"
	"github.com/sheaf-go/sheaf/internal/testkit/typegen"
)

// result is a database whose every query has one row. A column named day has the type DATE.
type result struct {
	driver.Conn
	names  []string
	values []any
	read   bool
}

func (r *result) Connect(context.Context) (driver.Conn, error) { return r, nil }
func (*result) Driver() driver.Driver                          { return nil }
func (*result) Close() error                                   { return nil }
func (r *result) Columns() []string                            { return r.names }

func (r *result) QueryContext(context.Context, string, []driver.NamedValue) (driver.Rows, error) {
	return r, nil
}

func (r *result) ColumnTypeDatabaseTypeName(i int) string {
	return map[string]string{"day": "DATE"}[r.names[i]]
}

func (r *result) Next(into []driver.Value) error {
	if r.read {
		return io.EOF
	}
	r.read = true
	for i, v := range r.values {
		into[i] = v
	}
	return nil
}

func scanInto(t *testing.T, into reflect.Value, names []string, values []any) error {
	t.Helper()
	db := sql.OpenDB(&result{names: names, values: values})
	defer db.Close()
	rows, err := db.QueryContext(t.Context(), "")
	if err != nil {
		return err
	}
	defer rows.Close()
	columns, err := rows.ColumnTypes()
	if err != nil {
		return err
	}
	s, err := scanning.New(into.Type(), columns, func(name string) bool { return name == "newer" })
	if err != nil || !rows.Next() {
		return errors.Join(err, rows.Err())
	}
	return s.Scan(rows, into)
}

func expect[T any](t *testing.T, want T, names string, values ...any) {
	t.Helper()
	var got T
	err := scanInto(t, reflect.ValueOf(&got).Elem(), strings.Fields(names), values)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v gives %+v, %v; want %+v", values, got, err, want)
	}
}

func refuse[T any](t *testing.T, want, names string, values ...any) {
	t.Helper()
	err := scanInto(t, reflect.New(reflect.TypeFor[T]()).Elem(), strings.Fields(names), values)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v gives %v, want %s", values, err, want)
	}
}

func TestValuesOfBothDriversAreRead(t *testing.T) {
	t.Parallel()
	day := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	expect(t, 12, "sum", "12.000")
	expect(t, 1.5, "avg", "1.5000000000000000")
	expect(t, 3, "total", 3.0)
	expect(t, true, "paid", int64(1))
	expect(t, uint64(math.MaxUint64), "n", []byte("18446744073709551615"))
	expect(t, "2026-03-01", "day", day)
	expect(t, day, "placed", "2026-03-01 00:00:00")
	expect(t, day, "placed", day.In(time.FixedZone("", 3600)))
	expect(t, []int{1}, "list", []byte("[1]"))
	expect(t, []struct{ Paid bool }{{true}}, "list", `[{"paid":1,"other":2}]`)
	expect(t, (*int)(nil), "n", nil)
	expect(t, any("a\x00"), "text", "a\ufffd00")
	expect(t, sql.NullTime{Time: day, Valid: true}, "placed", "2026-03-01")
}

func TestColumnsFindTheirFields(t *testing.T) {
	t.Parallel()
	type Order struct{ ID, Name string }
	type row struct {
		ID string
		Order
	}
	expect(t, row{"17", Order{"own", "a"}}, "_id _tenant id name newer", "17", "", "own", "a", 1.0)
	expect(t, Order{ID: "own"}, "_id ID", "17", "own")
	expect(t, Order{ID: "17"}, "_id", "17")
	expect(t, 5, "_id _tenant _value", "17", "", int64(5))
	expect(t, struct{ TotalCents int }{5}, "total_cents", int64(5))

	type nullable struct{ Note sql.NullString }
	noted := nullable{sql.NullString{String: "a", Valid: true}}
	expect(t, noted, "note", "a")
	expect(t, noted, "note_string note_valid", "a", true)
	expect(t, nullable{}, "note", nil)
}

func TestErrorNamesTheColumnAndTheRemedy(t *testing.T) {
	t.Parallel()
	type row struct{ N int8 }
	refuse[row](t, `column "n" into row.N: 128 does not fit the type int8`, "n", int64(128))
	refuse[row](t, "or round it", "n", "1.5")
	refuse[row](t, `no field for the column "count"`, "n count", nil, nil)
	refuse[row](t, `two columns are named "n"`, "n n", nil, nil)
	refuse[uint](t, "does not fit", "n", int64(-1))
	refuse[float32](t, "is no float32", "n", 1e300)
	refuse[int](t, "takes one column", "a b", nil, nil)
	refuse[time.Time](t, "is no time", "at", "soon")
	refuse[[]int](t, "is no JSON", "list", "{1,2}")
}

// delivered returns a value as SQLite's driver would.
func delivered(value any) any {
	switch v := value.(type) {
	case uint64:
		return fmt.Appendf(nil, "%020d", v)
	case time.Time:
		return v.Format(mapping.TimeForm)
	}
	return value
}

func TestEachGeneratedValueComesBack(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		g := typegen.New(seed)
		typ := g.Struct()
		schema, err := mapping.NewSchema(mapping.Types{State: typ}, nil)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		table, states := schema.Tables()[0], codec.NewUntyped(typ)
		var names []string
		for _, c := range table.Columns {
			names = append(names, c.Name)
		}
		for range 5 {
			sent, got := g.Value(typ), reflect.New(typ).Elem()
			stored, errStore := states.Append(nil, sent.Addr().UnsafePointer())
			values, errMap := table.AppendValues([]any{"17", ""}, stored)
			for i := range values {
				values[i] = delivered(values[i])
			}
			errScan := scanInto(t, got, names, values)

			typegen.ClearHidden(sent)
			want, errWant := states.Append(nil, sent.Addr().UnsafePointer())
			again, errAgain := states.Append(nil, got.Addr().UnsafePointer())
			if err := errors.Join(errStore, errMap, errScan, errWant, errAgain); err != nil || !bytes.Equal(again, want) {
				t.Fatalf("seed %d: %v\n%+v came back as\n%+v\nfrom %q", seed, err, sent, got, values)
			}
		}
	}
}
