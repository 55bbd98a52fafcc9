package sheaf_test

import (
	"context"
	"fmt"
	"log"

	"github.com/sheaf-go/sheaf"
)

type payment struct {
	Account string
	Cents   int64
}

func Example_embedded() {
	ctx := context.Background()
	accounts := sheaf.App[string, payment, int64]{
		Name:   "accounts",
		KeyOf:  func(p payment) string { return p.Account },
		Update: func(_ *sheaf.Turn, balance *int64, p payment) error { *balance += p.Cents; return nil },
	}

	// The zero Config keeps state in memory. With State: backend.Disk("/var/lib/accounts") it survives kill -9.
	in, err := sheaf.Open(ctx, sheaf.Config{}, accounts)
	must(err)

	till, err := in.Producer(ctx, "till")
	must(err)
	for _, p := range []payment{{"ann", 500}, {"bob", 250}, {"ann", -100}} {
		_, err := till.Send(ctx, p)
		must(err)
	}
	must(till.Flush(ctx)) // sealed: no crash takes back what was sent

	ann, _, err := in.Get(ctx, "ann")
	must(err)
	must(in.Close(ctx))
	fmt.Println("ann has", ann)
	// Output: ann has 400
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
