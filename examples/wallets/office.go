package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
)

// office answers with SQL, on a mirror that Sheaf keeps. Each answer has every command that has returned.
// A route with many readers would accept some lag instead, with db.MaxAge.
type office struct{ db *query.DB }

// openOffice mirrors only the payouts, so transfers cost nothing more. Each index ends with the order of
// the pages, so a late page is as quick as the first.
func openOffice(ctx context.Context, in *entity.Instance[kinds]) (office, error) {
	db, err := query.Open(ctx, in, sqlite.Default().Only("Payout"),
		`CREATE INDEX by_time ON payout (Asked, _id)`,
		`CREATE INDEX by_status ON payout (Status, Asked, _id)`,
		`CREATE INDEX by_wallet ON payout (Wallet, Asked, _id)`)
	return office{db}, err
}

// filter has the parameters of both routes. Each may be left out.
type filter struct {
	Status Status `json:"status"`
	User   string `json:"user"`
	From   string `json:"from"` // the first day, such as 2027-03-01
	To     string `json:"to"`   // the last day
	Zone   string `json:"zone"` // of the days, such as Europe/Berlin; default UTC
}

// span checks a filter, and returns the first instant of its days and the first after them.
func (f filter) span() (from, until time.Time, _ error) {
	known := []Status{"", waiting, approved, inDoubt, paid, rejected, expired, failed}
	if !slices.Contains(known, f.Status) {
		return from, until, web.Deny(http.StatusBadRequest, fmt.Sprintf("status must be one of %q", known[1:]))
	}
	zone, err := time.LoadLocation(f.Zone)
	if err != nil || zone == time.Local { // each member may have another
		return from, until, web.Deny(http.StatusBadRequest, "zone must be a name such as Europe/Berlin")
	}
	first, firstErr := time.Parse(time.DateOnly, cmp.Or(f.From, "1970-01-01"))
	last, lastErr := time.Parse(time.DateOnly, cmp.Or(f.To, "2999-12-31"))
	if firstErr != nil || lastErr != nil || first.Year() < 1970 || last.Year() > 2999 {
		return from, until, web.Deny(http.StatusBadRequest, "from and to must be days from 1970-01-01 to 2999-12-31")
	}
	return startOf(first, zone), startOf(last.AddDate(0, 0, 1), zone), nil
}

func startOf(day time.Time, zone *time.Location) time.Time {
	start := time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, zone)
	if start.Day() != day.Day() { // summer time has skipped this midnight
		_, start = start.ZoneBounds()
	}
	return start
}

// pageQuery asks for the first page, or with the Next of a page for the one after it.
type pageQuery struct {
	filter
	After place `json:"after"`
}

// place is the last payout of a page. Unlike an OFFSET, it repeats and skips none when others arrive meanwhile.
type place struct {
	asked time.Time
	id    string // two payouts may have the same time
}

func (p place) MarshalText() ([]byte, error) { //nolint:unparam // the form of encoding.TextMarshaler
	return []byte(p.asked.UTC().Format(time.RFC3339Nano) + "_" + p.id), nil
}

func (p *place) UnmarshalText(text []byte) (err error) {
	asked, id, _ := strings.Cut(string(text), "_")
	p.id = id
	p.asked, err = time.Parse(time.RFC3339Nano, asked)
	return err
}

// Entry is a row of the table payout.
type Entry struct {
	ID string
	Payout
}

// Page has some payouts, the newest first.
type Page struct {
	Rows []Entry `json:"rows"`
	Next place   `json:"next,omitzero"` // the last page has none
}

const pageSize = 20

func (o office) payouts(ctx context.Context, _ string, q pageQuery) (Page, error) {
	from, until, err := q.span()
	if err != nil {
		return Page{}, err
	}
	if q.After == (place{}) {
		q.After = place{asked: until}
	}

	// No index serves a condition that may be off, so each index has a query of its own. Select takes only
	// constants, which keeps input out of the SQL.
	const (
		all  = `SELECT _id, Wallet, Account, Cents, Status, Asked, Due, DecidedBy FROM payout WHERE `
		page = `Asked >= $1 AND (Asked, _id) < ($2, $3) ORDER BY Asked DESC, _id DESC LIMIT $4`
	)
	args := []any{from, q.After.asked, q.After.id, pageSize + 1} // one more tells whether a page follows
	var rows []Entry
	switch {
	case q.User != "":
		rows, err = query.Select[Entry](ctx, o.db, all+`Wallet = $5 AND $6 IN ('', Status) AND `+page,
			append(args, q.User, q.Status)...)
	case q.Status != "":
		rows, err = query.Select[Entry](ctx, o.db, all+`Status = $5 AND `+page, append(args, q.Status)...)
	default:
		rows, err = query.Select[Entry](ctx, o.db, all+page, args...)
	}
	if len(rows) <= pageSize {
		return Page{Rows: rows}, err
	}
	last := rows[pageSize-1]
	return Page{Rows: rows[:pageSize], Next: place{last.Asked, last.ID}}, nil
}

// Day sums up the payouts that were asked for on one day.
type Day struct {
	Day              string
	Count            int
	Cents, PaidCents int64
}

// days reads each payout between the filter's days, so a client should name those.
func (o office) days(ctx context.Context, _ string, f filter) ([]Day, error) {
	from, until, err := f.span()
	if err != nil {
		return nil, err
	}
	return query.Select[Day](ctx, o.db, `
		SELECT date(timezone($1, Asked)) AS Day, count(*) AS Count, sum(Cents) AS Cents,
			sum(Cents) FILTER (WHERE Status = 'paid') AS PaidCents
		FROM payout
		WHERE Asked >= $2 AND Asked < $3 AND $4 IN ('', Status) AND $5 IN ('', Wallet)
		GROUP BY Day ORDER BY Day DESC`,
		cmp.Or(f.Zone, "UTC"), from, until, f.Status, f.User)
}
