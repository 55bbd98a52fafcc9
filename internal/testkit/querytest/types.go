package querytest

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/query"
)

// This file has the tests with types of their own.

type address struct{ City, Street string }

// everything has each sort of column.
type everything struct {
	Ship     address
	Bill     *address
	Tags     []string
	Sizes    map[string]float64
	Optional *int
	Due      time.Time
	Owner    uuid.UUID
	Host     netip.Addr
	Debt     *big.Int
	Huge     uint64
	Ratio    float32
	Photo    []byte
	Extra    json.RawMessage
	Wait     time.Duration
}

type keyed[S any] struct {
	ID    string
	State S
}

// openStates opens a stream app whose events replace their states.
func openStates[S any](t *testing.T, dir string, edit func(*sheaf.App[string, keyed[S], S])) (
	_ *sheaf.Instance[string, keyed[S], S], put func(string, S),
) {
	t.Helper()
	app := sheaf.App[string, keyed[S], S]{
		Name:  "states",
		KeyOf: func(e keyed[S]) string { return e.ID },
		Update: func(_ *sheaf.Turn, s *S, e keyed[S]) error {
			*s = e.State
			return nil
		},
	}
	edit(&app)
	in := open(t, dir, app)
	return in, func(id string, s S) {
		t.Helper()
		p, err := in.Producer(t.Context(), "test")
		Check(t, err)
		_, err = p.Send(t.Context(), keyed[S]{id, s})
		Check(t, err)
		Check(t, p.Close(t.Context()))
	}
}

func eachTypeComesBack(t *testing.T, e query.Engine) {
	in, put := openStates(t, t.TempDir(), func(*sheaf.App[string, keyed[everything], everything]) {})
	db, err := query.Open(t.Context(), in, e.Only("states"))
	Check(t, err)
	debt, _ := new(big.Int).SetString("100000000000000000000000000001", 10)
	full := everything{
		Ship: address{"Köln", "Ring"}, Bill: &address{City: "Bonn"}, Tags: []string{"a", "b\x00"},
		Sizes: map[string]float64{"x": 1.5}, Optional: new(0), Due: time.Date(2026, 3, 1, 12, 0, 0, 1000, time.UTC),
		Owner: uuid.New(), Host: netip.MustParseAddr("10.0.0.1"), Debt: debt, Huge: math.MaxUint64, Ratio: 0.1,
		Photo: []byte{0, 255}, Extra: json.RawMessage(`[1]`), Wait: time.Second,
	}
	put("full", full)
	put("small", everything{Debt: big.NewInt(9), Huge: 7})

	found, err := query.Select[everything](t.Context(), db, `SELECT * FROM states
		WHERE Owner = $1 AND Host = $2 AND Debt = $3 AND Huge = $4 AND Ratio = $5 AND Due = $6 AND Wait = $7`,
		full.Owner, full.Host, full.Debt, full.Huge, full.Ratio, full.Due, full.Wait)
	Check(t, err)
	Equal(t, "the state", found, []everything{full})

	expect(t, db, `SELECT _id FROM states ORDER BY Debt`, "small", "full")
	expect(t, db, `SELECT _id FROM states ORDER BY Huge`, "small", "full")
	expect(t, db, `SELECT Ship_City, Bill_City, Tags, Optional, Due FROM states WHERE Huge = 7`, "|NULL|[]|NULL|NULL")
	expect(t, db, `SELECT Sizes ->> 'x' FROM states WHERE Debt > 10`, "1.5")
}

func tablesFollowTheTypes(t *testing.T, e query.Engine) {
	type (
		first  struct{ Name, Size string }
		second struct {
			Name, Size string
			Sold       int
		}
		third struct {
			Name       string
			Size, Sold int
		}
	)
	dir := t.TempDir()
	statements := []string{`CREATE INDEX by_size ON states (Size)`, `CREATE VIEW whole AS SELECT * FROM states`}

	in1, put := openStates(t, dir, func(*sheaf.App[string, keyed[first], first]) {})
	for i := range 20 {
		put(fmt.Sprint(i), first{"tea", "XL"})
	}
	release(t, in1, e, statements, `SELECT * FROM whole WHERE _id = '7'`, "7||tea|XL")

	in2, _ := openStates(t, dir, func(a *sheaf.App[string, keyed[second], second]) { a.Version = 1 })
	release(t, in2, e, statements, `SELECT count(*) FROM whole WHERE Sold = 0`, "20")

	in3, _ := openStates(t, dir, func(a *sheaf.App[string, keyed[third], third]) {
		a.Version = 2
		a.Migrations = []sheaf.Migration{sheaf.MigrateFrom(1, func(old second) third {
			return third{Name: old.Name, Size: len(old.Size)}
		})}
	})
	release(t, in3, e, statements[:1], `SELECT sum(Size) FROM states`, "40")
}

// release opens the mirror of an instance, expects one row, and closes the instance.
func release[E, S any](
	t *testing.T, in *sheaf.Instance[string, E, S], e query.Engine, statements []string, text, want string,
) {
	t.Helper()
	db, err := query.Open(smallSteps(t.Context()), in, e.Only("states"), statements...)
	Check(t, err)
	expect(t, db, text, want)
	if _, err := Lines(t.Context(), db, `SELECT * FROM whole`); (err == nil) != (len(statements) == 2) {
		t.Errorf("the view with the statements %q: got the error %v", statements, err)
	}
	Check(t, in.Close(context.Background()))
}
