//go:build slow

package main_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
)

func TestOutputIsShownAndDropped(t *testing.T) {
	t.Parallel()
	app := counter[string]()
	app.Outputs = []sheaf.Outlet{sheaf.NewOutput[string]("alerts").To(sheaf.SinkFunc[string](func(context.Context, sheaf.Messages[string]) error { return nil }))}
	state := makeState(t, app, "a", "b")
	if got := call(t, "inspect", "--state", state).want(t, 0); !strings.Contains(got.out, "alerts: its sink has epoch 2") {
		t.Errorf("inspect: got %s, want the output", got.out)
	}
	call(t, "drop-output", "--state", state, "--name", "warnings").want(t, 1, "no such output", "alerts")
	call(t, "drop-output", "--state", state, "--name", "alerts").want(t, 0)
	if got := call(t, "inspect", "--state", state).want(t, 0); strings.Contains(got.out, "alerts") {
		t.Errorf("inspect: got %s, want no output", got.out)
	}
}

// As TestRecordBehindAGapIsNotGivenUp, with an output whose sink has every message.
func TestAdoptedStateKeepsItsOutputs(t *testing.T) {
	t.Parallel()
	out := sheaf.NewOutput[string]("alerts")
	app := counter[string]()
	app.Update = func(t *sheaf.Turn, n *int64, k string) error { *n++; out.Emit(t, k); return nil }
	app.Outputs = []sheaf.Outlet{out.To(sheaf.SinkFunc[string](func(context.Context, sheaf.Messages[string]) error { return nil }))}
	dir := makeState(t, app, "ann", "ann", "ann", "ann", "ann", "ann", "ann", "ann", "ann")
	files, err := filepath.Glob(filepath.Join(dir, "ledger", "0*"))
	if err != nil || len(files) < 10 {
		t.Fatalf("got the records %v, %v", files, err)
	}
	if err := errors.Join(os.Remove(files[8]), os.Remove(filepath.Join(dir, "ledger", "head"))); err != nil {
		t.Fatal(err)
	}
	call(t, "verify", "--state", dir).want(t, 1, "sheaf adopt")
	call(t, "adopt", "--state", dir, "--cluster", "sheaf").want(t, 0)
}

// The record of an epoch cannot know that the sink has that epoch's messages. So the position after a
// rollback lies before messages that stay, and a second rollback must not go by it.
func TestSecondRollbackTellsOfMessagesBeyondThePosition(t *testing.T) {
	t.Parallel()
	out := sheaf.NewOutput[string]("alerts")
	app := counter[string]()
	app.Update = func(t *sheaf.Turn, n *int64, k string) error {
		*n++
		out.Emit(t, k)
		return nil
	}
	discard := func(context.Context, sheaf.Messages[string]) error { return nil }
	app.Outputs = []sheaf.Outlet{out.To(sheaf.SinkFunc[string](discard))}
	state := makeState(t, app, "a", "b", "c")

	call(t, "rollback", "--state", state, "--epoch", "2").
		matches(t, "delete its messages of epochs above 2")
	call(t, "rollback", "--state", state, "--epoch", "1").
		matches(t, "if its sink has messages of epochs above 1, whatever its position says")
}
