//go:build slow

package main_test

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/entity"
)

var withDuckDB = flag.Bool("duckdb", false, "test with the program duckdb, which must be installed")

type (
	shop struct {
		Order  *Order
		Payout *Payout `cbor:"Refund"`
	}
	Order struct {
		ID       uuid.UUID
		Customer string
		Placed   time.Time
	}
	Payout    struct{ Cents int }
	orderLine struct {
		Item  uuid.UUID
		Cents int
		Gift  bool
		Tax   float64
	}

	placeOrder struct {
		Order Order
		Cents []int
	}
	dropOrder struct{}
	payOut    struct{}
	wire      struct{ entity.Returns[string] }
	invoice   struct{}
)

//nolint:gochecknoglobals // they hold no rows
var (
	orderLines  = entity.NewCollection[Order, entity.Seq, orderLine]("lines")
	orderNotes  = entity.NewCollection[Order, string, map[string]int]("notes")
	payoutNotes = entity.NewCollection[Payout, string, time.Time]("notes")
)

const someUUID = "6ba7b810-9dad-11d1-80b4-00c04fd430c8"

func (c placeOrder) Apply(t *entity.Turn, o *Order) error {
	*o = c.Order
	for _, cents := range c.Cents {
		entity.Append(t, orderLines, orderLine{Item: o.ID, Cents: cents, Tax: 1})
	}
	orderNotes.Put(t, "wrap", map[string]int{"red": 1})
	entity.Call(t, wire{})
	return nil
}

func (dropOrder) Apply(t *entity.Turn, _ *Order) error {
	t.Delete()
	return nil
}

func (payOut) Apply(t *entity.Turn, p *Payout) error {
	p.Cents = 5
	payoutNotes.Put(t, "due", time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC))
	entity.Call(t, wire{})
	return nil
}

func (invoice) Done(*entity.Turn, *Order, string, error) {}

func putOff[Q any](context.Context, string, Q) (string, error) {
	return "", entity.RetryAfter(context.DeadlineExceeded, time.Hour)
}

// shopState returns a store in which an order and a payout have the id 17, and each entity has a call.
func shopState(t *testing.T) string {
	t.Helper()
	app := entity.NewApp[shop]("shop",
		entity.Applies[placeOrder](), entity.Applies[dropOrder](), entity.Applies[payOut](),
		entity.Calls(putOff[wire], entity.CallLimits{}), entity.Calls(putOff[invoice], entity.CallLimits{}),
		orderLines.Part(), orderNotes.Part(), payoutNotes.Part())
	place := func(id, customer string, month time.Month, cents ...int) entity.Event {
		at := time.Date(2026, month, 2, 12, 0, 0, 0, time.UTC)
		return entity.Telling(id, placeOrder{Order{uuid.MustParse(someUUID), customer, at}, cents})
	}
	return makeState(t, app,
		place("17", "ann", time.March, 100, 20), place("18", "bob", time.April, 500), place("19", "ann", time.May, 3),
		place("old", "bob", time.January, slices.Repeat([]int{1}, 2000)...),
		place("gone", "cy", time.May, 7), entity.Telling("gone", dropOrder{}),
		entity.Telling("17", payOut{}), entity.Telling("Order/20", payOut{}))
}

func TestCommandsTakeABareID(t *testing.T) {
	t.Parallel()
	run := on(t, shopState(t))
	run("get 18 --rows 0").matches(t, `^\{"key":"Order/18".*\n$`)
	run("get 17 --rows 0").matches(t, `^\{"key":"Order/17".*\n\{"key":"Payout/17".*\n$`)
	run("get 17 --collection lines").want(t, 1, `["Order/17" "Payout/17"]`)
	run("get 99").want(t, 1, "key 99 has no state")
	run("pending --list --key 17").matches(t, `^call Order.wire in Order/17.*\ncall Payout.wire in Payout/17.*\n$`)

	idIn := func(key string) string {
		return regexp.MustCompile(`, id ([-\w]+)`).FindStringSubmatch(run("pending --list --key", key).out)[1]
	}
	for _, command := range []string{"fail-pending", "drop-pending", "abort-pending"} {
		run(command+" --key 17 --id", idIn("Order/17")).want(t, 1, `["Order/17" "Payout/17"]`)
	}
	run("accept-pending --field a --key 17").want(t, 1, `["Order/17" "Payout/17"]`)

	// A key never becomes the id of another kind.
	run("get Order/20").want(t, 1, "has no state")
	run("drop-pending --key Order/20 --id", idIn("Payout/Order/20")).want(t, 1, "nothing with the id")
	run("pending").matches(t, "not an order waits")

	run("fail-pending --wait 1ms --key 18 --id", idIn("18")).want(t, 0)
	run("pending").matches(t, `an order waits for the program: fail \S+ in Order/18\n$`)
}

func TestCommandsTakeBothNamesOfACall(t *testing.T) {
	t.Parallel()
	run := on(t, shopState(t))
	run("pending --type *.wire").matches(t, "Order.wire", "Payout.wire")
	run("pending --type Payout.wire").matches(t, "not Order.wire", "Payout.wire")
	run("pending --type *.invoice").matches(t, "nothing is pending")
	run("pending --type *.wier").want(t, 1, "no type")

	for typed, stored := range map[string]string{"Payout.wire": "*.wire", "*.invoice": "Order.invoice"} {
		for _, names := range [][2]string{{typed, stored}, {stored, typed}} {
			run("pause-calls --type", names[0]).matches(t, "the calls of "+regexp.QuoteMeta(stored)+" are paused")
			run("resume-calls --type", names[1]).matches(t, "done", "no calls are paused")
		}
	}
	for _, wrong := range []string{"Pay.wire", "Payout.invoice", "*.payOut"} {
		run("pause-calls --type", wrong).want(t, 1, `["*.wire" "Order.invoice"]`)
	}
}

func TestFlatExportHasOneKindOrCollection(t *testing.T) {
	t.Parallel()
	run := on(t, shopState(t))
	const of17 = `{"_id":"17","_tenant":"",`
	for args, want := range map[string]struct {
		lines int
		one   string
	}{
		"--kind Order":  {4, of17 + `"Customer":"ann","ID":"` + someUUID + `","Placed":"2026-03-02T12:00:00Z"}`},
		"--kind Payout": {2, `{"_id":"Order/20","_tenant":"Order","Cents":5}`},

		"--collection lines": {2004, of17 + `"_row":2,"Cents":20,"Gift":false,"Item":"` + someUUID + `","Tax":1.0}`},

		"--collection Order.notes":         {4, of17 + `"_row":"wrap","_value":{"red":1}}`},
		"--kind Payout --collection notes": {2, of17 + `"_row":"due","_value":"2026-04-01T00:00:00Z"}`},
	} {
		out := run("export "+args).want(t, 0).out
		if lines := strings.Count(out, "\n"); lines != want.lines || !strings.Contains(out, want.one+"\n") {
			t.Errorf("export %s: got %d lines, want %v:\n%.600s", args, lines, want, out)
		}
	}
	run("export --kind Payout --epoch 1").want(t, 0, "Payout is empty at epoch 1").matches(t, "^$")
	run("export --kind order").want(t, 1, `no kind "order"`, `"Order"`)
	run("export --collection notes").want(t, 1, `["Order.notes" "Payout.notes"]`)
	run("export --kind Payout --collection lines").want(t, 1, `no collection "Payout.lines"`, `"Order.lines"`)
	run("export --kind Order --raw").want(t, 2, "--raw")
	run("export --kind Order.lines").want(t, 1, `no kind "Order.lines"`)

	run = on(t, makeState(t, counter[string](), "a"))
	run("export --kind a").want(t, 1, "has no entities", "--kind states")
	run("export --kind states").matches(t, `^\{"_id":"a","_tenant":"","_value":1\}\n$`)
}

func TestQueryOfTheManualRunsInDuckDB(t *testing.T) {
	if !*withDuckDB {
		t.Skip("needs -duckdb")
	}
	page, err := os.ReadFile("../../docs/operate/troubleshooting.md")
	must(t, err)
	exports := regexp.MustCompile(`(?m)^sheaf export --state shop (.*) > (\S+)$`).FindAllStringSubmatch(string(page), -1)
	query := regexp.MustCompile("(?s)```sql\n(.*?)```").FindStringSubmatch(string(page))
	if len(exports) != 2 || query == nil {
		t.Fatalf("the page has the exports %q and the query %q, want two and one", exports, query)
	}

	run, dir := on(t, shopState(t)), t.TempDir()
	for _, x := range exports {
		must(t, os.WriteFile(filepath.Join(dir, x[2]), []byte(run("export "+x[1]).want(t, 0).out), 0o600))
	}
	const offline = "SET autoinstall_known_extensions = false;"
	const zeros = "SELECT count(*), any_value(typeof(Tax)) FROM 'lines.jsonl' WHERE NOT Gift"
	for text, want := range map[string]string{query[1]: "bob,500\nann,123\n", zeros: "2004,DOUBLE\n"} {
		duck := exec.CommandContext(t.Context(), "duckdb", "-csv", "-noheader", "-c", offline+text)
		duck.Dir = dir
		if got, err := duck.CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}
