package querytest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/query"
)

// Run runs all tests. The function returns the engine of a new, empty database.
func Run(t *testing.T, newEngine func(*testing.T) query.Engine) {
	t.Helper()
	for name, test := range map[string]func(*testing.T, query.Engine){
		"TablesEqualTheModel":           tablesEqualTheModel,
		"PagesAndDaysAreRight":          pagesAndDaysAreRight,
		"TimesCompareAsTimes":           timesCompareAsTimes,
		"TenantsStayApart":              tenantsStayApart,
		"HiddenDataStaysOut":            hiddenDataStaysOut,
		"NoValueStopsTheMirror":         noValueStopsTheMirror,
		"IndexComesAfterItsRefusedRows": indexComesAfterItsRefusedRows,
		"QueriesOnlyRead":               queriesOnlyRead,
		"MistakesAreNamed":              mistakesAreNamed,
		"QueryInATurnFailsAtOnce":       queryInATurnFailsAtOnce,
		"QueriesEndInTime":              queriesEndInTime,
		"EndOfTimeStaysLast":            endOfTimeStaysLast,
		"StalledReadHoldsUpNoClose":     stalledReadHoldsUpNoClose,
		"QueryInAReadFailsAtOnce":       queryInAReadFailsAtOnce,
		"SinkMayQuery":                  sinkMayQuery,
		"MaxAgeAsksForNoEpoch":          maxAgeAsksForNoEpoch,
		"MirrorOfAnotherAppIsLeftWhole": mirrorOfAnotherAppIsLeftWhole,
		"TablesFollowTheTypes":          tablesFollowTheTypes,
		"EachTypeComesBack":             eachTypeComesBack,
		"CommandAgreesOnGeneratedTypes": commandAgreesOnGeneratedTypes,
		"NoSumShowsHalfATransfer":       noSumShowsHalfATransfer,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newEngine(t))
		})
	}
}

// model is what the shop should hold.
type model struct {
	cents map[string]int64
	lines map[string]map[string]Line
	notes map[string][]string
}

func tablesEqualTheModel(t *testing.T, e query.Engine) {
	const index = `CREATE INDEX by_item ON order_lines (Item)`
	s := Open(t, t.TempDir())
	m := model{map[string]int64{}, map[string]map[string]Line{}, map[string][]string{}}
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 20 {
		for range r.IntN(20) {
			m.change(s, r)
		}
		if round%5 == 0 {
			s = s.Mirror(e, index)
		}
		m.compare(s)
		if round%5 == 4 {
			Check(t, s.DB.Close())
		}
	}
}

func (m model) change(s Shop, r *rand.Rand) {
	id := fmt.Sprint("o", r.IntN(12))
	if _, exists := m.cents[id]; !exists || r.IntN(4) == 0 {
		m.cents[id] = r.Int64N(3) + 1
		s.Put(id, Order{Cents: m.cents[id]})
		return
	}
	if r.IntN(8) == 0 {
		Check(s.T, entity.Tell(s.Context(), s.In, id, Delete{}))
		delete(m.cents, id)
		delete(m.lines, id)
		delete(m.notes, id)
		return
	}

	// The rows are large enough to fill pages, which then split and empty.
	c := edit{Lines: map[string]Line{}, Keeps: 60}
	for range r.IntN(60) {
		c.Lines[fmt.Sprint("l", r.IntN(100))] = Line{strings.Repeat("x", 300), r.IntN(2)}
		c.Deleted = append(c.Deleted, fmt.Sprint("l", r.IntN(200)))
		c.Notes = append(c.Notes, fmt.Sprintf("%0300d", r.Uint32()))
	}
	Check(s.T, entity.Tell(s.Context(), s.In, id, c))
	if m.lines[id] == nil {
		m.lines[id] = map[string]Line{}
	}
	maps.Copy(m.lines[id], c.Lines)
	maps.DeleteFunc(m.lines[id], func(key string, _ Line) bool { return slices.Contains(c.Deleted, key) })
	all := slices.Concat(m.notes[id], c.Notes)
	m.notes[id] = all[max(0, len(all)-int(c.Keeps)):]
}

func (m model) compare(s Shop) {
	var orders, lines, notes []string
	for id, cents := range m.cents {
		orders = append(orders, fmt.Sprint(id, "|", cents))
		for key, line := range m.lines[id] {
			lines = append(lines, fmt.Sprint(id, "|", key, "|", line.Count))
		}
		for _, note := range m.notes[id] {
			notes = append(notes, id+"|"+note)
		}
	}
	for text, want := range map[string][]string{
		`SELECT _id, Cents FROM "order"`:           orders,
		`SELECT _id, _row, Count FROM order_lines`: lines,
		`SELECT _id, _value FROM order_notes`:      notes,
	} {
		got, err := Lines(s.Context(), s.DB, text)
		Check(s.T, err)
		slices.Sort(got)
		slices.Sort(want)
		Equal(s.T, text, got, want)
	}
}

type orderRow struct {
	ID string
	Order
}

func pagesAndDaysAreRight(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e, `CREATE INDEX by_customer ON "order" (Customer, Placed, _id)`,
		`CREATE VIEW unpaid AS SELECT * FROM "order" WHERE NOT Paid`)
	berlin, err := time.LoadLocation("Europe/Berlin")
	Check(t, err)
	first := time.Date(2026, 3, 28, 23, 0, 0, 0, berlin)
	var want []string
	for i := range 9 {
		id := fmt.Sprint("o", i)
		placed := first.Add(time.Duration(i/2) * (time.Hour + 250*time.Millisecond))
		s.Put(id, Order{Customer: "ann", Cents: 10, Placed: placed})
		want = slices.Insert(want, 0, id)
	}
	s.Put("paid", Order{Customer: "ann", Paid: true, Placed: first})

	var got []string
	last := orderRow{Order: Order{Placed: first.AddDate(1, 0, 0)}}
	for {
		page, err := query.Select[orderRow](t.Context(), s.DB, `SELECT * FROM unpaid
			WHERE (Placed, _id) < ($2, $3) AND Customer = $1 ORDER BY Placed DESC, _id DESC LIMIT 3`,
			"ann", last.Placed, last.ID)
		Check(t, err)
		if len(page) == 0 {
			break
		}
		for _, last = range page {
			got = append(got, last.ID)
		}
	}
	Equal(t, "the pages", got, want)

	type day struct {
		Day   string
		Cents int
	}
	days, err := query.Select[day](t.Context(), s.DB,
		`SELECT date(timezone($1, Placed)) AS day, sum(Cents) AS cents FROM unpaid GROUP BY 1 ORDER BY 1`, "Europe/Berlin")
	Check(t, err)
	Equal(t, "the days", days, []day{{"2026-03-28", 20}, {"2026-03-29", 70}})
	s.Expect(`SELECT count(*) FROM unpaid WHERE Placed >= '2026-03-29T00:00:00+01:00'`, "7")
}

func timesCompareAsTimes(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	day := time.Date(2026, 3, 8, 0, 0, 0, 0, time.UTC)
	for i, after := range []time.Duration{-time.Second, 0, time.Second, 24 * time.Hour} {
		s.Put(fmt.Sprint(i), Order{Placed: day.Add(after)})
	}
	type counts struct{ Days, Since, Until int }
	found, err := query.Select[counts](t.Context(), s.DB, `SELECT
		(SELECT count(*) FROM "order" WHERE date(timezone('UTC', Placed)) = $1) AS days,
		(SELECT count(*) FROM "order" WHERE coalesce(Placed, Placed) >= $2) AS since,
		(SELECT count(*) FROM "order" WHERE coalesce(Placed, Placed) <= $2) AS until`, day, day)
	Check(t, err)
	Equal(t, "the counts", found, []counts{{Days: 2, Since: 3, Until: 2}})
	s.Expect(`SELECT _id FROM "order" WHERE Placed = '2026-03-08 00:00:00+00'`, "1")

	var last time.Time
	Check(t, s.DB.Read(t.Context(), func(tx *sql.Tx) error {
		return tx.QueryRowContext(t.Context(), `SELECT max(Placed) FROM "order"`).Scan(&last)
	}))
	Equal(t, "the last time", last.UTC(), day.AddDate(0, 0, 1))

	for _, text := range []string{"", "soon", "2026-02-30"} {
		n, err := query.Select[int](t.Context(), s.DB, `SELECT count(*) FROM "order" WHERE Placed >= $1`, text)
		if err == nil {
			t.Errorf("%v orders were placed since %q", n, text)
		}
	}
}

func tenantsStayApart(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	for _, id := range []string{"acme/1", "Acme/2", "acme/a/3", "acmes/4", "acme"} {
		s.Put(id, Order{Customer: "JOSÉ"})
	}
	s.Expect(`SELECT _id FROM "order" WHERE _tenant = 'acme' ORDER BY _id`, "acme/1", "acme/a/3")
	s.Expect(`SELECT _id FROM "order" WHERE _id LIKE 'acme/%' ORDER BY _id`, "acme/1", "acme/a/3")
	s.Expect(`SELECT DISTINCT lower(Customer), strpos('é' || Customer, 'É') FROM "order"`, "josé|5")
}

func hiddenDataStaysOut(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	s.Put("1", Order{Token: "t0ken"})
	Check(t, entity.Tell(t.Context(), s.In, "key", hide{"text"}))

	_, err := query.Select[string](t.Context(), s.DB, `SELECT Token FROM "order"`)
	Refused(t, err, `"order" ("_id", "_tenant", "cents", "customer", "paid", "placed")`)
	_, err = query.Select[string](t.Context(), s.DB, `SELECT _id FROM secret`)
	Refused(t, err, "the tables are")
	s.Expect(`SELECT count(*) FROM _sheaf_keys`, "1")
}

// Noise returns a text that no database can compress.
func Noise(bytes int) string {
	var text strings.Builder
	for text.Len() < bytes {
		text.WriteString(uuid.NewString())
	}
	return text.String()
}

// divides fails for an order of 13 cents, in both engines.
const divides = `CREATE INDEX odd ON "order" (abs(CASE WHEN Cents = 13 THEN -9223372036854775795 - Cents END))`

func noValueStopsTheMirror(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e, `CREATE INDEX by_customer ON "order" (Customer)`, divides)
	for _, text := range []string{"'; DROP TABLE _sheaf; --", "a\x00b", "\xff", "\ufffd00", "$1", "2026-03-01T12:00:00Z"} {
		s.Put(text, Order{Customer: text})
		found, err := query.Select[orderRow](t.Context(), s.DB, `SELECT * FROM "order" WHERE Customer = $1`, text)
		Check(t, err)
		Equal(t, "the order of a strange name", found, []orderRow{{text, Order{Customer: text}}})
	}

	long := Noise(5000)
	s.Put(long[:4000]+"a", Order{Cents: 1})
	s.Put(long[:4000]+"b", Order{Cents: 1})
	Check(t, entity.Tell(t.Context(), s.In, long[:4000]+"a", edit{Lines: map[string]Line{long[:1000]: {}}}))
	s.Expect(`SELECT count(*) FROM "order" JOIN order_lines USING (_id) WHERE Cents = 1`, "1")
	Check(t, entity.Tell(t.Context(), s.In, long[:4000]+"a", Delete{}))
	s.Expect(`SELECT count(*) FROM "order" WHERE Cents = 1`, "1")
	s.Expect(`SELECT count(*) FROM order_lines`, "0")

	s.Put("long", Order{Customer: long, Cents: 2})
	s.Expect(`SELECT substr(Customer, 1, 500) FROM "order" WHERE Cents = 2`, long[:500])
	s.Put("long", Order{Cents: 2})
	s.Put("odd", Order{Cents: 13})
	s.Expect(`SELECT _id, Cents FROM "order" WHERE _id IN (SELECT id FROM _sheaf_cut)`, "odd|NULL")
	Refused(t, errors.New(s.Problems(api.ProblemMirror)), "refused as they are: 1;")

	s.Put("odd", Order{Cents: 14})
	s.Expect(`SELECT Cents, (SELECT count(*) FROM _sheaf_cut) FROM "order" WHERE _id = 'odd'`, "14|0")
	Equal(t, "the problems", s.Problems(api.ProblemMirror), "")
}

func indexComesAfterItsRefusedRows(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir())
	for i := range 20 {
		s.Put(fmt.Sprint(i), Order{Customer: "ann", Cents: int64(i)})
	}
	for _, c := range []struct {
		statements []string
		want       string
	}{{[]string{divides}, "20|177"}, {nil, "20|190"}, {[]string{divides}, "20|177"}} {
		s = s.Mirror(e, c.statements...)
		s.Expect(`SELECT count(*), sum(Cents) FROM "order"`, c.want)
		Check(t, s.DB.Close())
	}
}

func queriesOnlyRead(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	s.Put("1", Order{Cents: 5})
	for _, text := range []string{
		`DELETE FROM "order"`, `DROP TABLE "order"`, `UPDATE "order" SET Cents = 0 RETURNING _id`,
		`ATTACH '` + t.TempDir() + `/other' AS other`, `VACUUM INTO '` + t.TempDir() + `/copy'`, `PRAGMA query_only = off`,
	} {
		if _, err := Lines(t.Context(), s.DB, text); err == nil {
			t.Errorf("%s has succeeded", text)
		}
	}
	_, err := query.Select[string](t.Context(), s.DB, `DELETE FROM "order" RETURNING _id`)
	Refused(t, err, "a query can only read")
	s.Expect(`SELECT Cents FROM "order"`, "5")
}

func mistakesAreNamed(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir())
	for text, want := range map[string]string{
		`CREATE UNIQUE INDEX one ON "order" (Customer)`:          "no index can be UNIQUE",
		`CREATE TABLE mine (a INTEGER)`:                          "one CREATE INDEX or CREATE VIEW",
		`CREATE INDEX a ON "order" (Cents); DELETE FROM "order"`: "one CREATE INDEX or CREATE VIEW",
		`CREATE INDEX a ON order (Cents)`:                        "needs these quotes",
		`CREATE INDEX a ON "order" (Cent)`:                       `"cents"`,
		`CREATE VIEW a AS SELECT Cent FROM "order"`:              `"cents"`,
	} {
		_, err := query.Open(t.Context(), s.In, e.Only("Order"), text)
		Refused(t, err, want)
		if _, is := errors.AsType[*backend.ConfigError](err); !is {
			t.Errorf("%s: got a %T", text, err)
		}
	}
	_, err := query.Open(t.Context(), s.In, e.Only("Orders"))
	Refused(t, err, `its kinds are ["Order" "Secret"]`)

	s = s.Mirror(e)
	s.Put("1", Order{Cents: 1})
	_, err = query.Select[struct{ Cents int }](t.Context(), s.DB, `SELECT Cents, Paid FROM "order"`)
	Refused(t, err, `no field for the column "paid"`)
	_, err = query.Select[int](t.Context(), s.DB, `SELECT Cents FROM "order" WHERE _id = $1`)
	Refused(t, err, "expected 1 arguments")
	_, err = query.Select[int](t.Context(), s.DB,
		`WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i <= 100000) SELECT i FROM n`)
	if !errors.Is(err, sheaf.ErrTooLarge) {
		t.Errorf("100,001 rows: got %v", err)
	}
}

var inTurns sync.Map //nolint:gochecknoglobals // of ids to *query.DB, which a command cannot carry

func queryInATurnFailsAtOnce(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	id := uuid.NewString()
	s.Put(id, Order{Cents: 1})
	s.Expect(`SELECT count(*) FROM "order"`, "1")

	inTurns.Store(id, s.DB.MaxAge(time.Hour)) // even if it would not wait
	isRefused, err := entity.Ask(t.Context(), s.In, id, count{})
	Check(t, err)
	Equal(t, "the query was refused", isRefused, true)
}

const endless = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT 1 - i FROM n) SELECT count(*) FROM n`

func queriesEndInTime(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	s.Expect(`SELECT count(*) FROM "order"`, "0")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := query.Select[int](ctx, s.DB, endless); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after its deadline: got %v", err)
	}

	ctx, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := s.DB.Read(ctx, func(tx *sql.Tx) error { return tx.QueryRowContext(t.Context(), endless).Scan(new(int)) })
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the deadline of its transaction: got %v", err)
	}

	closing := time.AfterFunc(50*time.Millisecond, func() { _ = s.In.Close(t.Context()) }) // the cleanup checks it
	defer closing.Stop()
	if _, err := query.Select[int](t.Context(), s.DB, endless); !errors.Is(err, sheaf.ErrClosed) {
		t.Errorf("after Close: got %v", err)
	}
}

func endOfTimeStaysLast(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s.Put("never", Order{Placed: time.Date(9999, 12, 31, 23, 59, 59, 0, time.FixedZone("", -5*3600))})
	s.Put("now", Order{Placed: now})

	found, err := query.Select[orderRow](t.Context(), s.DB, `SELECT * FROM "order" WHERE Placed > $1`, now)
	Check(t, err)
	Equal(t, "the later orders", len(found), 1)
	Equal(t, "the later order", found[0].ID, "never")
	s.Expect(`SELECT count(date(timezone('Europe/Berlin', Placed))) FROM "order"`, "2")
}

// Stall begins a Read that has a result open, and does nothing until the function is called, or the test ends.
func (s Shop) Stall() (end func()) {
	s.Helper()
	stalled, end := context.WithCancel(s.Context())
	begun := make(chan error, 2)
	var reading sync.WaitGroup
	reading.Go(func() {
		begun <- s.DB.Read(s.Context(), func(tx *sql.Tx) error {
			found, err := tx.QueryContext(s.Context(), `SELECT * FROM "order"`)
			if err != nil {
				return err
			}
			defer found.Close()
			found.Next()
			begun <- nil
			<-stalled.Done()
			return found.Err()
		})
	})
	s.Cleanup(reading.Wait)
	Check(s.T, <-begun)
	return end
}

func stalledReadHoldsUpNoClose(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	s.Put("1", Order{Cents: 1})
	rescue := time.AfterFunc(time.Minute, s.Stall())
	Check(t, s.In.Close(t.Context()))
	Equal(t, "Close has returned before the Read", rescue.Stop(), true)
}

func queryInAReadFailsAtOnce(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	err := s.DB.Read(t.Context(), func(*sql.Tx) error {
		_, err := query.Select[int](t.Context(), s.DB, `SELECT 1`)
		return err
	})
	Refused(t, err, "use that function's transaction")
}

func sinkMayQuery(t *testing.T, e query.Engine) {
	var db atomic.Pointer[query.DB]
	failures := make(chan error, 1)
	sink := func(ctx context.Context, _ sheaf.Messages[string]) error {
		_, err := query.Select[int](ctx, db.Load(), `SELECT count(*) FROM states`)
		select {
		case failures <- err:
		default:
		}
		return nil
	}
	out := sheaf.NewOutput[string]("out")
	in, put := openStates(t, t.TempDir(), func(a *sheaf.App[string, keyed[everything], everything]) {
		a.Outputs = []sheaf.Outlet{out.To(sheaf.SinkFunc[string](sink))}
		a.Update = func(t *sheaf.Turn, _ *everything, _ keyed[everything]) error {
			for range 20_000 { // so many reach the sink while the epoch is still being read
				out.Emit(t, strings.Repeat("x", 100))
			}
			return nil
		}
	})
	opened, err := query.Open(t.Context(), in, e.Only("states"))
	Check(t, err)
	db.Store(opened)
	put("1", everything{})
	Check(t, <-failures)
}

func maxAgeAsksForNoEpoch(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	s.Put("1", Order{Cents: 1})
	lagging := s.DB.MaxAge(time.Hour)
	expect(t, lagging, `SELECT count(*) FROM "order"`, "1")

	// The mirror follows by itself only after 30 seconds.
	s.Put("2", Order{Cents: 1})
	expect(t, lagging, `SELECT count(*) FROM "order"`, "1")
	s.Expect(`SELECT count(*) FROM "order"`, "2")
}

func mirrorOfAnotherAppIsLeftWhole(t *testing.T, e query.Engine) {
	s := Open(t, t.TempDir()).Mirror(e)
	s.Put("1", Order{Cents: 1})
	s.Expect(`SELECT count(*) FROM "order"`, "1")
	Check(t, s.DB.Close())

	_, err := query.Open(t.Context(), open(t, t.TempDir(), App("other")), e.Only("Secret"))
	Refused(t, err, `has the tables of app "shop"`)

	// Another store of the same app replaces the rows, as after a restore.
	s = Open(t, t.TempDir()).Mirror(e)
	s.Put("2", Order{Cents: 1})
	s.Expect(`SELECT _id FROM "order"`, "2")
}
