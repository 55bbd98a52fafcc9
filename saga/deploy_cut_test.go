package saga_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// The bank needs 20 s for a charge, and continues when its client hangs up.
func TestRefundWaitsForAChargeThatCloseHasCutOff(t *testing.T) {
	type Order struct{ Saga saga.State }
	type shop struct{ Order *Order }
	synctest.Test(t, func(t *testing.T) {
		booked, dir := make(chan string, 10), t.TempDir()
		charge := func(ctx context.Context, _ string, _ *Order) error {
			time.AfterFunc(20*time.Second, func() { booked <- "charge" })
			<-ctx.Done()
			return ctx.Err()
		}
		refund := func(context.Context, string, string, Order) error {
			booked <- "refund"
			return nil
		}
		open := func() *entity.Instance[shop] {
			state := backend.Disk(dir)
			state.VnodeCapacity = 4
			orders := saga.New(time.Hour, saga.Call("charge", charge, refund, entity.CallLimits{}))
			in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, entity.NewApp[shop]("shop", orders))
			must(t, err)
			return in
		}

		in := open()
		must(t, entity.Tell(t.Context(), in, "1", saga.Start[Order]{}))
		<-time.After(time.Second)
		must(t, entity.Tell(t.Context(), in, "1", saga.Cancel[Order]{}))
		for range 2 { // the second farewell passes on what the first has said
			must(t, in.Close(t.Context()))
			in = open()
			<-time.After(time.Second)
		}
		if first, second := <-booked, <-booked; first != "charge" || second != "refund" {
			t.Errorf("the bank saw a %s, and then a %s", first, second)
		}
		must(t, in.Close(t.Context()))
	})
}
