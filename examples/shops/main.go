// Command shops reads payments from a file. Each one counts for its card and for its shop, and each epoch has a sum of all shops.
//
//	go run ./shops
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/files"
)

type payment struct {
	Card, Shop string
	Cents      int
}

type account struct {
	Shop  bool
	Cents int
}

type summary struct{ Cards, Shops, Cents int }

func payments(report sheaf.Sink[summary]) sheaf.App[string, payment, account] {
	sums := sheaf.NewResult("sums", func(s *summary, _ string, a *account) {
		if a.Shop {
			s.Shops, s.Cents = s.Shops+1, s.Cents+a.Cents
		} else {
			s.Cards++
		}
	}, func(s *summary, more summary) {
		s.Cards, s.Shops, s.Cents = s.Cards+more.Cards, s.Shops+more.Shops, s.Cents+more.Cents
	})
	return sheaf.App[string, payment, account]{
		Name:   "payments",
		KeysOf: func(keys []string, p payment) []string { return append(keys, "card "+p.Card, "shop "+p.Shop) },
		Update: func(t *sheaf.Turn, a *account, p payment) error {
			a.Shop = sheaf.KeyOf[string](t) == "shop "+p.Shop
			a.Cents += p.Cents
			return nil
		},
		Outputs: []sheaf.Outlet{sums.To(report)},
	}
}

func main() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, payments(sheaf.SinkFunc[summary](func(_ context.Context, m sheaf.Messages[summary]) error {
		fmt.Printf("%+v\n", m.All[0].Value)
		return nil
	})))
	must(err)
	const path = "shops/payments.csv"
	ended, err := in.Attach(ctx, "payments", files.NewSource(path, files.CSV[payment](), files.Config{}))
	must(err)
	for waiting := true; waiting; {
		select {
		case <-ended:
			waiting = false
		case <-time.After(time.Second): // a file that cannot be read is tried again
			for _, p := range in.Status().Problems {
				log.Println(p.Doing, p.Err)
			}
		}
	}
	for _, key := range []string{"card ann", "shop bakery"} {
		a, _, err := in.Get(ctx, key)
		must(err)
		fmt.Println(key, a.Cents)
	}
	must(in.Close(ctx))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
