// Command alerts writes an alert into SQLite for each thousand that a card has spent.
//
//	go run ./alerts
//
// Kill it at any moment, also with kill -9, and start it again: the table lacks no alert, and has none twice. The same works with
// PostgreSQL, MySQL and every other database that has a driver and transactions.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	_ "modernc.org/sqlite"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

type payment struct {
	Card  int
	Euros int
}

type alert struct {
	Card  int
	Spent int
}

// payments is the number of payments, and paymentAt returns each of them: they stand for a table, or a file, that can be read again.
const payments = 300_000

func paymentAt(n uint64) payment { return payment{Card: int(n % 1009), Euros: int(n * n % 97)} }

func cards(db *sql.DB) sheaf.App[int, payment, int] {
	alerts := sheaf.NewOutput[alert]("alerts")
	return sheaf.App[int, payment, int]{
		Name:  "cards",
		KeyOf: func(p payment) int { return p.Card },
		Update: func(t *sheaf.Turn, spent *int, p payment) error {
			before := *spent
			if *spent += p.Euros; *spent/1000 > before/1000 {
				alerts.Emit(t, alert{p.Card, *spent})
			}
			return nil
		},
		Outputs: []sheaf.Outlet{alerts.To(sqlsink.New(db, write))},
	}
}

// write runs in the transaction that also stores how far the table is.
func write(ctx context.Context, tx *sql.Tx, m sheaf.Messages[alert]) error {
	for _, a := range m.All {
		if _, err := tx.ExecContext(ctx, "INSERT INTO alerts (card, spent) VALUES (?, ?)", a.Value.Card, a.Value.Spent); err != nil {
			return err
		}
	}
	return nil
}

func main() {
	ctx, dir := context.Background(), filepath.Join(os.TempDir(), "sheaf-alerts")
	must(os.MkdirAll(dir, 0o700))
	db, err := sql.Open("sqlite", filepath.Join(dir, "alerts.db"))
	must(err)
	_, err = db.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS alerts (card INT, spent INT)")
	must(err)

	cfg := sheaf.Config{State: backend.Disk(filepath.Join(dir, "state")), Epoch: 50 * time.Millisecond}
	in, err := sheaf.Open(ctx, cfg, cards(db))
	must(err)
	till, err := in.Resumable(ctx, "payments")
	must(err)
	for n := till.Sealed() + 1; n <= payments; n++ {
		must(till.Send(ctx, n, paymentAt(n)))
	}
	must(in.Close(ctx)) // returns when all alerts are in the table

	var count, most int
	must(db.QueryRowContext(ctx, "SELECT count(*), max(spent) FROM alerts").Scan(&count, &most))
	fmt.Printf("%d alerts, the highest at %d\n", count, most)
	must(db.Close())
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
