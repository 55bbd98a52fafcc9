package relied

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// careful voids a charge that may have had its effect, as the guide shows.
type careful struct{}

func (careful) Apply(t *entity.Turn, _ *Order) error {
	_, err := entity.CallStep(t, charge{}).Within(time.Hour).Wait()
	if errors.Is(err, entity.ErrGaveUp) {
		t.Compensate(func() { _, _ = entity.CallStep(t, void{}).Wait() })
	}
	return err
}

type giveUp struct{}

func (giveUp) Passes() {}

func (giveUp) Answer(t *entity.Turn, _ *Order) (bool, error) { return t.Abort(errClosed), nil }

func carefulApp(limits entity.CallLimits, charged, voided func(context.Context) error) application {
	tryVoid := func(ctx context.Context, _ string, _ void) (string, error) { return "", voided(ctx) }
	return newApp(entity.Applies[careful](), entity.Answers[giveUp](),
		bank(limits, charged), entity.Calls(tryVoid, entity.CallLimits{}))
}

func TestUnitTestSeesAVoidOnlyAfterASlowCharge(t *testing.T) {
	for outcome, wantsVoid := range map[error]bool{errDeclined: false, entity.ErrTimeout: true} {
		order := sheaftest.NewEntity[Order](t, carefulApp(entity.CallLimits{}, decline, decline), "17")
		hasVoided := false
		order.OnStep = func(step sheaftest.Sent) (any, error) {
			if _, isVoid := step.Command.(void); isVoid {
				hasVoided = true
				return "", nil
			}
			return nil, outcome
		}
		_, _ = order.Run(careful{}.Apply)
		want(t, "it voids after "+outcome.Error(), hasVoided, wantsVoid)
	}
}

// stamp wrongly reads the clock if it has no number.
type stamp struct{ Number int }

func (c stamp) Apply(t *entity.Turn, _ *Order) error {
	if c.Number == 0 {
		c.Number = int(time.Now().Unix())
	}
	_, err := entity.CallStep(t, charge{Cents: c.Number}).Wait()
	return err
}

// The table must fail, so it runs in a process of its own.
func TestLaterRowOfATableIsCaughtReadingTheClock(t *testing.T) {
	slowtest.Mark(t, "it waits for the real clock")
	if os.Getenv("SHEAF_TEST_TABLE") == "" {
		table := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		table.Env = append(os.Environ(), "SHEAF_TEST_TABLE=1")
		out, _ := table.CombinedOutput()
		wantIn(t, string(out), "--- PASS: "+t.Name()+"/fixed", "--- FAIL: "+t.Name()+"/clock")
		return
	}

	row := func(c stamp) func(*testing.T) {
		return func(t *testing.T) {
			app := newApp(entity.Applies[stamp](), bank(entity.CallLimits{}, decline))
			order := sheaftest.NewEntity[Order](t, app, "17")
			order.OnStep = func(sheaftest.Sent) (any, error) { return "receipt", nil }
			_, err := order.Run(c.Apply)
			must(t, err)
		}
	}
	t.Run("fixed", row(stamp{411_111_111}))
	t.Run("clock", row(stamp{}))
}
