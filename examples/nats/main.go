// Command nats joins orders and payments from two streams of NATS JetStream, with a time-out, and writes the result to a database. The program
// is join.go. This file stands in for the world around it: a server in the process, a publisher, and SQLite.
//
//	go run ./nats
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	_ "modernc.org/sqlite"

	"github.com/sheaf-go/sheaf"
)

func main() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "sheaf-nats")
	must(err)
	broker := serve(dir, server.RANDOM_PORT)
	js := connect(broker.ClientURL())
	db, err := sql.Open("sqlite", filepath.Join(dir, "shop.db")+"?_pragma=busy_timeout(10000)")
	must(err)
	prepare(ctx, js, db)
	for _, m := range [][2]string{
		{"orders", `{"id": "1", "item": "tea"}`},
		{"payments", `{"id": "2", "cents": 900}`},
		{"orders", `{"id": "2", "item": "cup"}`},
		{"payments", `{"id": "4", "cents": 100}`},
	} {
		_, err := js.Publish(ctx, m[0], []byte(m[1]))
		must(err)
	}
	in := join(ctx, sheaf.Config{}, js, db)
	for len(sales(ctx, db)) < 3 {
		<-time.After(100 * time.Millisecond)
	}
	for _, s := range sales(ctx, db) {
		fmt.Printf("sale %s: item %q, %d cents\n", s.ID, s.Item, s.Cents)
	}
	must(in.Close(ctx))
	broker.Shutdown()
	must(db.Close())
	must(os.RemoveAll(dir))
}

func serve(dir string, port int) *server.Server {
	s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: port, JetStream: true, StoreDir: dir, NoSigs: true})
	must(err)
	if s.Start(); !s.ReadyForConnections(time.Minute) {
		log.Fatal("the NATS server does not start")
	}
	return s
}

func connect(url string) jetstream.JetStream {
	conn, err := nats.Connect(url, nats.MaxReconnects(-1))
	must(err)
	js, err := jetstream.New(conn)
	must(err)
	return js
}

func prepare(ctx context.Context, js jetstream.JetStream, db *sql.DB) {
	for _, name := range []string{"orders", "payments"} {
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name})
		must(err)
	}
	_, err := db.ExecContext(ctx, "CREATE TABLE sales (id TEXT, item TEXT, cents INT)")
	must(err)
}

func sales(ctx context.Context, db *sql.DB) (all []sale) {
	rows, err := db.QueryContext(ctx, "SELECT id, item, cents FROM sales")
	must(err)
	defer rows.Close()
	for rows.Next() {
		var s sale
		must(rows.Scan(&s.ID, &s.Item, &s.Cents))
		all = append(all, s)
	}
	must(rows.Err())
	return all
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
