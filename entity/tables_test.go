package entity_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
)

// openWithTables opens an instance that keeps no sealed entity in memory.
func (b *branch) openWithTables(app bankApp) {
	b.t.Helper()
	cfg := b.settings()
	cfg.State.Memory = 1 << 20
	ctx := storehook.WithTables(b.context(), storehook.Tables{Tuning: cold.Tuning{Keys: -1}})
	in, err := sheaf.Open(ctx, cfg, app)
	must(b.t, err)
	b.in = in
	b.sender, err = in.Producer(b.t.Context(), "desk")
	must(b.t, err)
}

func TestCommandThatHasHadItsTriesKeepsTheStateOfItsReceiverInTheTables(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.openWithTables(scriptApp(nil))
		b.step("b", Step{Cents: 5})
		b.step("a", Step{Sends: []Later{{To: "b", Step: Step{Cents: 200, Bug: bugOf(t)}}}})
		pass(time.Second)
		want(t, "the money while the command waits", b.account("b").Cents, 5)

		mend(t)
		pass(2 * time.Minute)
		want(t, "the money", b.account("b").Cents, 205)
	})
}
