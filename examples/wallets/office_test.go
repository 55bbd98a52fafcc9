package main

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c client) payOut(user, name string, cents int) {
	c.t.Helper()
	body := fmt.Sprintf(`{"Account": "DE02", "Cents": %d}`, cents)
	c.as(user).want("PUT /wallets/"+user+"/payouts/"+name, body, 204, "")
}

// page returns the ids on a page of the back office, and the query of the next page.
func (c client) page(query string) (ids []string, next string) {
	c.t.Helper()
	var page struct {
		Rows []Entry
		Next string
	}
	must(c.t, json.Unmarshal(c.as("eve").want("GET /office/payouts?"+query, "", 200, `"rows":[`), &page))
	for _, row := range page.Rows {
		ids = append(ids, row.ID)
	}
	if page.Next == "" {
		return ids, ""
	}
	return ids, "after=" + url.QueryEscape(page.Next)
}

func (c client) wantPayouts(query string, want ...string) {
	c.t.Helper()
	if got, next := c.page(query); !slices.Equal(got, want) || next != "" {
		c.t.Errorf("%s: got %q and the next page %q, want only %q", query, got, next, want)
	}
}

func TestOfficeFiltersAndSumsByLocalDays(t *testing.T) {
	serve(t, 1000, func(w *world, c client) {
		// Virtual time begins with 1 January 2000 in UTC. Tokyo is nine hours ahead.
		eve := c.as("eve")
		c.as("ann").want("POST /wallets/ann/transfers", `{"To": "bob", "Cents": 300}`, 204, "")
		c.payOut("ann", "rent", 200)
		w.Skip(16 * time.Hour)
		c.payOut("bob", "car", 30)
		w.Skip(10 * time.Hour)
		c.payOut("ann", "tea", 4)
		c.wantPayouts("status=waiting", "ann/tea", "bob/car", "ann/rent")
		eve.want("POST /wallets/bob/payouts/car/decision", `{"Approve": true}`, 204, "")
		c.wantPayouts("status=waiting", "ann/tea", "ann/rent")
		w.Skip(time.Minute)

		c.wantPayouts("user=ann", "ann/tea", "ann/rent")
		c.wantPayouts("user=bob&status=paid", "bob/car")
		c.wantPayouts("user=ann&status=paid")
		c.wantPayouts("user=Ann")
		c.wantPayouts("user=" + url.QueryEscape("' OR ''='"))
		c.wantPayouts("from=2000-01-01&to=2000-01-01", "bob/car", "ann/rent")
		c.wantPayouts("from=2000-01-02&to=2000-01-02&zone=Asia/Tokyo", "ann/tea", "bob/car")

		eve.want("GET /office/days", "", 200, `[{"Day":"2000-01-02","Count":1,"Cents":4,"PaidCents":0},`+
			`{"Day":"2000-01-01","Count":2,"Cents":230,"PaidCents":30}]`)
		eve.want("GET /office/days?zone=Asia/Tokyo&from=2000-01-02", "", 200,
			`[{"Day":"2000-01-02","Count":2,"Cents":34,"PaidCents":30}]`)
		eve.want("GET /office/days?user=ann&to=2000-01-01", "", 200,
			`[{"Day":"2000-01-01","Count":1,"Cents":200,"PaidCents":0}]`)
		eve.want("GET /office/days?status=failed", "", 200, `[]`)
		w.Skip(73 * time.Hour)
	})
}

func TestPagesHaveEachPayoutOnceWhileOthersArrive(t *testing.T) {
	serve(t, 1000, func(w *world, c client) {
		// These are sent together, so that some have the same time.
		var want []string
		var orders []entity.Event
		for i := range 2 * pageSize {
			want = append(want, fmt.Sprintf("ann/p_%02d", i))
			orders = append(orders, entity.Telling(want[i], payOut{Wallet: "ann", Account: "DE02", Cents: 1}))
		}
		w.Send(orders...)
		w.Skip(time.Minute)

		first, next := c.page("status=waiting")
		c.payOut("ann", "later", 1)
		second, end := c.page("status=waiting&" + next)
		if got := slices.Sorted(slices.Values(append(first, second...))); !slices.Equal(got, want) || end != "" {
			t.Errorf("got the pages %q and %q, and then %q", first, second, end)
		}
		w.Skip(73 * time.Hour)
	})
}

func TestOfficeRefusesAWrongFilter(t *testing.T) {
	serve(t, 1000, func(_ *world, c client) {
		for query, text := range map[string]string{
			"status=gone": "status", "zone=Mars": "zone", "zone=Local": "zone",
			"from=1.3.2027": "from", "to=2027-02-30": "from", "to=9999-12-31": "from", "from=0001-01-01": "from",
		} {
			c.as("eve").want("GET /office/payouts?"+query, "", 400, text)
			c.as("eve").want("GET /office/days?"+query, "", 400, text)
		}
		c.as("eve").want("GET /office/payouts?after=2", "", 400, "after")
	})
}

func TestDayWithoutMidnightBeginsAtOne(t *testing.T) {
	from, _, err := filter{From: "2017-10-15", Zone: "America/Sao_Paulo"}.span()
	if got := from.Format(time.DateTime); err != nil || got != "2017-10-15 01:00:00" {
		t.Errorf("got %s and the error %v", got, err)
	}
}

// In the store, the payout ann/rent is paid, and ann/car waits for a decision until it expires.
func TestOfficeFindsThePayoutsOfVersion1(t *testing.T) {
	stored, err := zip.OpenReader("testdata/version1.zip")
	must(t, err)
	defer stored.Close()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, stored))

	b := &bank{timeout: time.Second}
	state := backend.Local(dir)
	state.VnodeCapacity = 4
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, newApp(b))
	must(t, err)
	defer func() { must(t, in.Close(t.Context())) }()
	o, err := openOffice(t.Context(), in)
	must(t, err)

	c := client{t, routes(in, b, o), map[string]string{}}
	c.wantPayouts("from=2027-01-08&to=2027-01-08", "ann/car", "ann/rent")
}
