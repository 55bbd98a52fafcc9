package live

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/monitor"
)

type (
	// crowd sends commands that leave "Wallet/held" with a holder and a queue. The holder asks
	// "Wallet/payer", whose two calls fail with one error.
	crowd   struct{}
	collect struct{}
	settle  struct{}
)

func partsOfHolds() []entity.Part {
	pay := func(context.Context, string, payOut) (bool, error) {
		return false, entity.RetryAfter(errSinkDown, time.Hour)
	}
	return []entity.Part{
		entity.Applies[crowd](), entity.Applies[collect](), entity.Applies[settle](),
		entity.Applies[empty](), entity.Calls(pay, entity.CallLimits{}),
	}
}

// Apply implements [entity.Command].
func (crowd) Apply(t *entity.Turn, _ *Wallet) error {
	entity.Send(t, "held", collect{})
	entity.Send(t, "held", empty{})
	return nil
}

// Apply implements [entity.Command].
func (collect) Apply(t *entity.Turn, _ *Wallet) error {
	entity.Remember(t, "a value")
	entity.TellStep(t, "payer", settle{})
	return t.Sleep(time.Hour)
}

// Apply implements [entity.Command].
func (settle) Apply(t *entity.Turn, _ *Wallet) error {
	entity.CallStep(t, payOut{})
	entity.CallStep(t, payOut{})
	return nil
}

// hold gives the command crowd, and waits until the monitor offers an action for both calls.
func (s stuckSaga) hold(ctx context.Context) error {
	if err := entity.Tell(ctx, s.in, "sender", crowd{}); err != nil {
		return err
	}
	if err := s.awaitStuck(ctx, "fail-all"); err != nil {
		return err
	}
	return s.in.Flush(ctx)
}

// addHoldRoutes adds the facts of held entities, of the census, and of the actions for many calls.
func addHoldRoutes(ctx context.Context, facts surface.Facts) error {
	reads := gets("stuck", "entity?key=Wallet/held", "entity?key=Wallet/payer", "census?kind=Payout",
		"census?kind=Payout&status=running&from=Payout/a", "census?kind=Payout&status=other", "census?kind=Other")
	return withStuckSaga(ctx, func(s stuckSaga) error {
		if err := s.hold(ctx); err != nil {
			return err
		}
		shown := site{facts, "monitor of holds", s.monitor(monitor.OperatorFunc(asAnn)), nil}
		actions, err := shown.sharedActions(ctx)
		if err != nil {
			return err
		}
		return shown.add(ctx, append(reads, actions...))
	})
}

// sharedActions returns a request that retries the calls with one error, as the route stuck offers
// it, and a request to fail calls that names no error.
func (s site) sharedActions(ctx context.Context) ([]request, error) {
	retry, err := s.offered(ctx, "stuck", "retry-all")
	if err != nil {
		return nil, err
	}
	const unnamed = `{"ID":"2","Verb":"fail-all","Key":"Wallet/payer"}`
	return []request{retry, action("fail-all of no error", "application/json", unnamed)}, nil
}

// offered returns the request for the action with a verb that a route offers.
func (s site) offered(ctx context.Context, path, verb string) (request, error) {
	offer := regexp.MustCompile(`"Verb":\s*"` + verb + `"[^}]*`)
	fields := offer.FindString(s.serve(ctx, gets(path)[0]).Body.String())
	if fields == "" {
		return request{}, fmt.Errorf("the route %s does not offer %s", path, verb)
	}
	return action(verb, "application/json", `{"ID":"1",`+fields+"}"), nil
}
