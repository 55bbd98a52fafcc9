//go:build slow

package services_test

import (
	"context"
	"fmt"
	"os"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

type walletV0 struct{ Euros int }

type wallet struct{ Cents int }

func toCents(old walletV0) wallet { return wallet{Cents: 100 * old.Euros} }

func Example_migration() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "wallets")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()
	cfg := sheaf.Config{State: backend.Disk(dir)}
	keyOf := func(name string) string { return name }

	before, err := sheaf.Open(ctx, cfg, sheaf.App[string, string, walletV0]{
		Name:   "wallets",
		KeyOf:  keyOf,
		Update: func(_ *sheaf.Turn, w *walletV0, _ string) error { w.Euros++; return nil },
	})
	must(err)
	_, err = sheaf.Ask[sheaf.Ignored](ctx, before, "ann")
	must(err)
	must(before.Close(ctx))

	after, err := sheaf.Open(ctx, cfg, sheaf.App[string, string, wallet]{
		Name:       "wallets",
		KeyOf:      keyOf,
		Update:     func(_ *sheaf.Turn, w *wallet, _ string) error { w.Cents += 100; return nil },
		Version:    1,
		Migrations: []sheaf.Migration{sheaf.MigrateFrom(0, toCents)},
	})
	must(err)
	ann, _, _, err := after.GetSealed(ctx, "ann")
	must(err)
	fmt.Printf("%+v\n", ann)
	must(after.Close(ctx))
	// Output: {Cents:100}
}
