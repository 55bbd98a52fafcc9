package sheaf_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf"
)

// A rejected event leaves the app as a message, and is sent again once its cause is fixed.
func ExampleDeadLetter() {
	ctx := context.Background()
	var kept []sheaf.DeadLetter[payment]
	sink := sheaf.SinkFunc[sheaf.DeadLetter[payment]](func(_ context.Context, m sheaf.Messages[sheaf.DeadLetter[payment]]) error {
		for _, letter := range m.All {
			kept = append(kept, letter.Value)
		}
		return nil
	})

	dead := sheaf.NewOutput[sheaf.DeadLetter[payment]]("dead")
	accounts := sheaf.App[string, payment, int64]{
		Name:  "accounts",
		KeyOf: func(p payment) string { return p.Account },
		Update: func(_ *sheaf.Turn, balance *int64, p payment) error {
			if *balance+p.Cents < 0 {
				return errors.New("overdrawn")
			}
			*balance += p.Cents
			return nil
		},
		RejectTo: dead,
		Outputs:  []sheaf.Outlet{dead.To(sink)},
	}

	run := func(payments ...payment) {
		in, err := sheaf.Open(ctx, sheaf.Config{}, accounts)
		must(err)
		till, err := in.Producer(ctx, "till")
		must(err)
		_, err = till.SendBatch(ctx, payments)
		must(errors.Join(err, in.Close(ctx)))
	}
	run(payment{"ann", -100})
	fmt.Println(kept[0].Source, kept[0].Position, kept[0].Reason, *kept[0].Event)
	run(payment{"ann", 500}, *kept[0].Event)
	fmt.Println(len(kept), "dead letter")
	// Output:
	// till 1 overdrawn {ann -100}
	// 1 dead letter
}
