package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/examples/internal/campaign"
)

var duration = flag.Duration("campaign", 0, "kill the join every 5 s for so long")

func TestMain(m *testing.M) {
	campaign.Main(m, func(c sheaf.Config, args []string) error {
		in := join(context.Background(), c, connect(args[0]), postgres(args[1]))
		<-in.Done()
		return in.Err()
	})
}

func postgres(schema string) *sql.DB {
	c, err := pgx.ParseConfig(os.Getenv("SHEAF_TEST_POSTGRES"))
	must(err)
	c.RuntimeParams["search_path"] = schema
	return stdlib.OpenDB(*c)
}

func TestJoinSurvivesKills(t *testing.T) {
	campaign.Run(t, *duration, func(t *testing.T, port int) campaign.World {
		if os.Getenv("SHEAF_TEST_POSTGRES") == "" {
			t.Fatal("no PostgreSQL: .ci/servers starts one")
		}
		ctx, dir, schema := t.Context(), t.TempDir(), fmt.Sprint("shop", port)
		broker, db := serve(dir, port), postgres(schema)
		stop, js := func() { broker.Shutdown(); broker.WaitForShutdown() }, connect(broker.ClientURL())
		t.Cleanup(func() { js.Conn().Close(); stop(); db.Close() })
		_, err := db.Exec(fmt.Sprintf("DROP SCHEMA IF EXISTS %s CASCADE; CREATE SCHEMA %[1]s", schema))
		must(err)
		prepare(ctx, js, db)
		return campaign.World{
			Args: []string{broker.ClientURL(), schema}, Patience: patience, Start: func() { broker = serve(dir, port) }, Stop: stop,
			Produce: func(parts map[string][]campaign.Sale, commit bool) error {
				if <-time.After(500 * time.Millisecond); !commit {
					return nil
				}
				return publish(ctx, js, parts)
			},
			Read: func(log string) (all []campaign.Sale) {
				if log != "sales" {
					return read(ctx, js, log)
				}
				for _, s := range sales(ctx, db) {
					all = append(all, campaign.Sale(s))
				}
				return all
			},
		}
	})
}

func publish(ctx context.Context, js jetstream.JetStream, parts map[string][]campaign.Sale) error {
	for subject, all := range parts {
		for _, s := range all {
			data, _ := json.Marshal(s)
			if _, err := js.Publish(ctx, subject, data); err != nil {
				return err
			}
		}
	}
	return nil
}

func read(ctx context.Context, js jetstream.JetStream, name string) []campaign.Sale {
	stream, err := js.Stream(ctx, name)
	must(err)
	all := make([]campaign.Sale, stream.CachedInfo().State.LastSeq)
	for i := range all {
		m, err := stream.GetMsg(ctx, uint64(i+1))
		must(err)
		must(json.Unmarshal(m.Data, &all[i]))
		all[i].At = m.Time
	}
	return all
}
