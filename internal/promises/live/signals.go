package live

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
	"github.com/sheaf-go/sheaf/monitor"
)

type (
	// stir sends commands that leave "Wallet/saver" with rows and a postponed part, and "Wallet/shopper"
	// with a step that differs in each run.
	stir   struct{}
	save   struct{}
	mature struct{}
	shop   struct{}

	price struct {
		entity.Returns[bool]
		Cents int64
	}
)

// receipts is a log of each wallet.
//
//nolint:gochecknoglobals // the methods of commands name it, and it never changes
var receipts = entity.NewCollection[Wallet, entity.Seq, int64]("receipts")

func partsOfSignals() []entity.Part {
	quote := func(context.Context, string, price) (bool, error) { return true, nil }
	return []entity.Part{
		receipts.Part(),
		entity.Applies[stir](), entity.Applies[save](), entity.Applies[mature](), entity.Applies[shop](),
		entity.Calls(quote, entity.CallLimits{}),
	}
}

// Apply implements [entity.Command].
func (stir) Apply(t *entity.Turn, _ *Wallet) error {
	entity.Send(t, "saver", save{})
	entity.Send(t, "shopper", shop{})
	return nil
}

// Apply implements [entity.Command].
func (save) Apply(t *entity.Turn, _ *Wallet) error {
	for cents := range int64(200) { // more than the dashboard shows
		entity.Append(t, receipts, cents)
	}
	return entity.ContinueApply(t, mature{})
}

// Apply implements [entity.Command].
func (mature) Apply(t *entity.Turn, w *Wallet) error { return t.Until(w.Cents > 0, time.Hour) }

// Apply implements [entity.Command].
func (shop) Apply(t *entity.Turn, _ *Wallet) error {
	_, err := entity.CallStep(t, price{Cents: time.Now().UnixNano()}).Wait()
	return err
}

// stir gives the command stir, and waits until the monitor shows all that follows from it.
func (s stuckSaga) stir(ctx context.Context) error {
	if err := entity.Tell(ctx, s.in, "sender", stir{}); err != nil {
		return err
	}
	return errors.Join(
		s.awaitShown(ctx, "entity?key=Wallet/saver", `"Line"`),
		s.awaitShown(ctx, "entity?key=Wallet/shopper", "accept-pending"),
		s.in.Flush(ctx))
}

// addSignalRoutes adds the facts of entities with rows and postponed commands, and of the action abort.
func addSignalRoutes(ctx context.Context, facts surface.Facts) error {
	reads := gets("entity?key=Wallet/saver", "entity?key=Wallet/shopper")
	return withStuckSaga(ctx, func(s stuckSaga) error {
		if err := errors.Join(s.hold(ctx), s.stir(ctx)); err != nil {
			return err
		}
		shown := site{facts, "monitor of signals", s.monitor(monitor.OperatorFunc(asAnn)), nil}
		abort, err := shown.offered(ctx, "entity?key=Wallet/held", "abort")
		if err != nil {
			return err
		}
		return shown.add(ctx, append(reads, abort))
	})
}

// addLinesOfSignals adds the output of the commands that explain such entities, or let them go on.
func (s shell) addLinesOfSignals(ctx context.Context, app stuckSaga) error {
	if err := app.stir(ctx); err != nil {
		return err
	}
	server := httptest.NewServer(app.monitor(nil))
	defer server.Close()
	accept := "sheaf accept-pending --json --key Wallet/shopper --field price.Cents --state " + app.store
	err := errors.Join(
		s.add(ctx, "sheaf why --json "+server.URL+" Wallet/saver", nil),
		s.add(ctx, accept+" > offer", nil))
	if err != nil {
		return err
	}

	var offer struct{ Code string }
	if err := s.readSaved("offer", &offer); err != nil {
		return err
	}
	return s.add(ctx, accept+" --confirm "+offer.Code, nil)
}

// addAbortPending adds the output of sheaf abort-pending for a holder in a recorded store.
func (s shell) addAbortPending(ctx context.Context) error {
	const holder = " --json --state depot/store --key Bench/mails"
	if err := s.add(ctx, "sheaf pending --list --only holding"+holder+" > holder", nil); err != nil {
		return err
	}
	var item struct{ ID string }
	if err := s.readSaved("holder", &item); err != nil {
		return err
	}
	return s.add(ctx, "sheaf abort-pending"+holder+" --wait 0s --id "+item.ID, nil)
}

// readSaved decodes the output that a command line has saved.
func (s shell) readSaved(file string, into any) error {
	text, err := os.ReadFile(filepath.Join(s.dir, file))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}
