//go:build slow

package failures_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	kinds struct {
		Order *Order
		Trip  *Trip
	}
	Order struct{ Failure string }
	Trip  struct{ Saga saga.State }

	app      = sheaf.App[string, entity.Event, entity.State[kinds]]
	instance = entity.Instance[kinds]
	cluster  = sheaftest.Cluster[string, entity.Event, entity.State[kinds]]

	// relay passes through some entities, of which the last waits for a charge.
	relay  struct{ Hops int }
	begin  struct{}
	peek   struct{}
	charge struct{ Order string }
)

func (c relay) Apply(t *entity.Turn, _ *Order) (err error) {
	if c.Hops == 0 {
		_, err = entity.CallStep(t, charge{t.ID()}).Undo(nil).Wait()
	} else {
		_, err = entity.TellStep(t, t.ID()+"+", relay{c.Hops - 1}).Undo(nil).Wait()
	}
	if err != nil {
		return fmt.Errorf("order %s: %w", t.ID(), err)
	}
	return nil
}

func (begin) Apply(t *entity.Turn, _ *Order) error {
	entity.Call(t, charge{t.ID()})
	return nil
}

func (peek) Apply(*entity.Turn, *Order) error { return nil }

func (charge) Done(_ *entity.Turn, o *Order, _ bool, err error) { o.Failure = fmt.Sprint(err) }

// shop returns an app whose charges end with the error of a function.
func shop(limits entity.CallLimits, try func(context.Context, charge) error, more ...entity.Part) app {
	call := func(ctx context.Context, _ string, c charge) (bool, error) { return false, try(ctx, c) }
	parts := []entity.Part{
		entity.Applies[relay](), entity.Applies[begin](), entity.Applies[peek](), entity.Calls(call, limits),
		saga.New(time.Hour, saga.Wait[Trip]("approval", time.Hour)),
	}
	return entity.NewApp[kinds]("shop", append(parts, more...)...)
}

func failing(err error) func(context.Context, charge) error {
	return func(context.Context, charge) error { return err }
}

func inBubble(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

// open starts an app alone. The log may be nil.
func open(t *testing.T, a app, log *zap.Logger) *instance {
	t.Helper()
	in, err := sheaf.Open(t.Context(), sheaf.Config{Log: log, State: backend.Config{VnodeCapacity: 2}}, a)
	must(t, err)
	t.Cleanup(func() { must(t, in.Close(context.Background())) })
	return in
}

// onEachMember runs a test for attempts that the coordinator makes, and for those that it hands out.
func onEachMember(t *testing.T, test func(*testing.T, entity.CallLimits)) {
	t.Parallel()
	for name, slots := range map[string]*int{"coordinator": nil, "members": new(2)} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) { test(t, entity.CallLimits{PerMember: slots}) })
		})
	}
}

func failureOf(t *testing.T, in *instance, id string) string {
	t.Helper()
	o, err := entity.Get[Order](t.Context(), in, id)
	if !errors.Is(err, entity.ErrNotFound) {
		must(t, err)
	}
	return o.Failure
}

func problemsOf(members ...*instance) (all string) {
	for _, in := range members {
		for _, p := range in.Status().Problems {
			all += fmt.Sprintln(p.Err)
		}
	}
	return all
}

func membersOf(c *cluster) []*instance { return []*instance{c.Member(0), c.Member(1), c.Member(2)} }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantText(t *testing.T, got any, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), text) {
		t.Errorf("got %q, want %q in it", got, text)
	}
}
