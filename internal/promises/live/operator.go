package live

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/saga"
)

// Payout is a saga whose last step fails, and is not tried again for an hour.
type Payout struct {
	Saga     saga.State
	Approver string
}

// stuckSaga is a running app in which the saga "Payout/stuck" is stuck, and "Payout/waits" waits for
// its signal.
type stuckSaga struct {
	in    *entity.Instance[kinds]
	store string // its folder
}

// withStuckSaga calls use with such an app.
func withStuckSaga(ctx context.Context, use func(stuckSaga) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	store, err := os.MkdirTemp("", "sheaf-promises-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(store)) }()

	transfer := func(context.Context, string, *Payout) error {
		return entity.RetryAfter(errSinkDown, time.Hour)
	}
	parts := append(slices.Concat(partsOfHolds(), partsOfSignals()), entity.History(10, time.Hour), saga.New(time.Hour,
		saga.Wait[Payout]("approval", time.Hour, "Approver"),
		saga.Call("transfer", transfer, nil, entity.CallLimits{})))
	app := entity.NewApp[kinds]("payouts", parts...)
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Local(store), Log: unseenLog()}, app)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(ctx)) }()

	s := stuckSaga{in, store}
	err = errors.Join(
		entity.Tell(ctx, in, "waits", saga.Start[Payout]{}),
		entity.Tell(ctx, in, "stuck", saga.Start[Payout]{}),
		entity.Tell(ctx, in, "stuck", saga.Signal[Payout]{Step: "approval"}))
	if err != nil {
		return err
	}
	if err := s.awaitStuck(ctx, "Payout/stuck"); err != nil {
		return err
	}
	return use(s)
}

// unseenLog returns a log that nobody reads. Without a log, actions and panics would be printed.
func unseenLog() *zap.Logger {
	core, _ := observer.New(zap.WarnLevel)
	return zap.New(core)
}

func (s stuckSaga) monitor(operator monitor.Operator) http.Handler {
	return monitor.Handler(s.in, monitor.Options{States: true, Operator: operator})
}

// asAnn lets each request act as an operator.
func asAnn(*http.Request) (string, bool) { return "ann", true }

// awaitStuck waits until the route stuck shows a text to an operator.
func (s stuckSaga) awaitStuck(ctx context.Context, text string) error {
	return s.awaitShown(ctx, "stuck", text)
}

// awaitShown waits until a route shows a text to an operator.
func (s stuckSaga) awaitShown(ctx context.Context, path, text string) error {
	shown := site{handler: s.monitor(monitor.OperatorFunc(asAnn))}
	for !strings.Contains(shown.serve(ctx, gets(path)[0]).Body.String(), text) {
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for the route %s to show %s: %w", path, text, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

func action(name, media, body string) request {
	return request{name: "POST /action " + name, method: http.MethodPost, path: "action", media: media, body: body}
}

// addOperatorRoutes adds the facts of the monitor's routes for entities.
func addOperatorRoutes(ctx context.Context, facts surface.Facts) error {
	reads := gets("stuck", "entity?key=Payout/stuck", "entity?key=Payout/waits", "entity?key=Payout/none",
		"entity", "entities?id=stuck", "entities?kind=Payout")
	const media = "application/json"
	actions := []request{
		action("signal", media, `{"ID":"1","Verb":"signal","Key":"Payout/waits","Target":"approval"}`),
		action("cancel", media, `{"ID":"2","Verb":"cancel","Key":"Payout/cancelled","Input":"by mistake"}`),
		action("pause", media, `{"ID":"3","Verb":"pause","Key":"Payout/stuck","Target":"Payout.transfer"}`),
		action("resume", media, `{"ID":"4","Verb":"resume","Key":"Payout/stuck","Target":"Payout.transfer"}`),
		action("retry of no item", media, `{"ID":"5","Verb":"retry","Key":"Payout/stuck","Target":"0","Since":1}`),
		action("fail of no item", media, `{"ID":"6","Verb":"fail","Key":"Payout/stuck","Target":"0","Since":1}`),
		action("with an unknown verb", media, `{"ID":"7","Verb":"other","Key":"Payout/stuck"}`),
		action("without an id", media, `{"Verb":"cancel","Key":"Payout/stuck"}`),
		action("as text/plain", "text/plain", "{}"),
	}
	return withStuckSaga(ctx, func(s stuckSaga) error {
		operated := site{facts, "monitor of entities", s.monitor(monitor.OperatorFunc(asAnn)), nil}
		readOnly := site{facts, "monitor without Operator", s.monitor(nil), nil}
		return errors.Join(
			operated.add(ctx, reads),
			entity.Tell(ctx, s.in, "cancelled", saga.Start[Payout]{}),
			operated.add(ctx, actions),
			readOnly.add(ctx, actions[:1]))
	})
}

// addLinesOfOperators adds the output of the commands that need a running app of entities.
func (s shell) addLinesOfOperators(ctx context.Context, app stuckSaga) error {
	if err := app.hold(ctx); err != nil {
		return err
	}
	server := httptest.NewServer(app.monitor(nil))
	defer server.Close()
	var errs []error
	for _, line := range []string{
		"sheaf why --json " + server.URL,
		"sheaf why --json " + server.URL + " Payout/stuck",
		"sheaf why --json " + server.URL + " Wallet/held",
		"sheaf why --kind Payout --json " + server.URL,
		"sheaf finalize --json --state " + app.store,
	} {
		errs = append(errs, s.add(ctx, line, nil))
	}
	return errors.Join(errs...)
}
