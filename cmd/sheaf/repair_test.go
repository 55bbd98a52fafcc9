//go:build slow

package main_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

func TestRepairsOfASourceAndOfTheTime(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// count sends events to the end of a resumable producer.
	count := func(events ...string) error {
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Local(dir)}, counter[string]())
		if err != nil {
			t.Fatal(err)
		}
		r, err := in.Resumable(t.Context(), "till")
		if err != nil {
			t.Fatal(err)
		}
		return errors.Join(r.SendBatch(t.Context(), 1, events), r.Finish(t.Context()), in.Close(t.Context()))
	}
	if err := count("ann"); err != nil {
		t.Fatal(err)
	}
	call(t, "skip-event", "--state", dir).want(t, 2, "--source", "--position")
	call(t, "skip-event", "--state", dir, "--source", "til", "--position", "2").want(t, 1, `"till"`)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "1").want(t, 1,
		"committed up to position 1")
	call(t, "forget-source", "--state", dir, "--source", "till", "--dry-run").want(t, 0)
	call(t, "reopen-source", "--state", dir, "--source", "till").want(t, 0)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "2").want(t, 0)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "3").want(t, 0)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "3", "--cancel").want(t, 0)
	if err := count("ann", "bob", "ann"); !errors.Is(err, sheaf.ErrSkipped) {
		t.Errorf("got %v, want the skipped event", err)
	}
	call(t, "forget-source", "--state", dir, "--source", "till", "--json").want(t, 0)
	call(t, "set-time-back", "--state", dir, "--to", "yesterday").want(t, 2, "--to")
	call(t, "set-time-back", "--state", dir, "--to", "now").want(t, 1, "later time")
	call(t, "set-time-back", "--state", dir, "--to", "2020-01-01T00:00:00Z").want(t, 0)
	if err := count("ann"); err != nil {
		t.Error(err)
	}
	if got, want := exportOf(t, dir), `{"key":"ann","state":3}`+"\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	call(t, "verify", "--state", dir).want(t, 0)
}

func TestEventsOnTheirWayAreShownAndGivenUp(t *testing.T) {
	t.Parallel()
	out, app := sheaf.NewOutput[string]("names"), counter[string]()
	app.Sends, app.Outputs = true, []sheaf.Outlet{out.ToFeed()}
	app.Update = func(turn *sheaf.Turn, _ *int64, name string) error {
		if sheaf.Send(turn, name); turn.Origin() != sheaf.SentSource {
			out.Emit(turn, name)
		}
		return nil
	}
	dir := makeState(t, app, "ann", "bob")
	for _, step := range []struct {
		args []string
		want string
	}{
		{[]string{"inspect"}, "2 events are in flight"},
		{[]string{"inspect"}, "names: ends at position 2"},
		{[]string{"forget-source", "--source", sheaf.SentSource, "--dry-run"}, "would discard the events in flight between keys, which are 2"},
		{[]string{"forget-source", "--source", sheaf.SentSource, "--json"}, `"given_up":2`},
	} {
		if got := call(t, append(step.args, "--state", dir)...).want(t, 0).out; !strings.Contains(got, step.want) {
			t.Errorf("%v: got %s, want %q", step.args, got, step.want)
		}
	}
	call(t, "forget-source", "--state", dir, "--source", sheaf.SentSource).want(t, 1, "no event is in flight")
	call(t, "rescale", "--state", dir, "--vnodes", "3").want(t, 1, "follows this feed")
	call(t, "verify", "--state", dir).want(t, 0)
}

func TestCommandsTakeTheNameOfAnInletAndTheNumbersOfItsMessages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Local(dir)}, counter[string]())
	noError(t, err)
	inlet, err := in.Resumable(t.Context(), "sheaf:inlet/lines") // it stores what an inlet does
	noError(t, err)
	for n := range uint64(3) {
		noError(t, inlet.Send(t.Context(), (n+1)*65536, "ann"))
		noError(t, inlet.Flush(t.Context()))
		_, err := in.Pin(t.Context(), fmt.Sprint("after", n+1))
		noError(t, err)
	}
	noError(t, errors.Join(inlet.Close(t.Context()), in.Close(t.Context())))

	run := on(t, dir)
	run("inspect").matches(t, " lines at message 3")
	run("inspect --json").matches(t, `"inlets": {\s*"lines": 3\s*}`, `"sheaf:inlet/lines": 196608`)
	run("skip-event --source lines --position 3").want(t, 1, "committed up to message 3")
	run("skip-event --source lines --position 5").matches(t, `skip message 5 of inlet "lines"`)
	run("inspect").matches(t, "skip +lines at message 5")
	run("skip-event --source sheaf:inlet/lines --position 262145 --cancel").matches(t, "skip of message 5")
	run("rollback --cut sheaf:inlet/lines=131072 --dry-run").matches(t, "read again after message 2")
	run("rollback --cut lines=1").matches(t, "read again after message 1")
	if got, want := exportOf(t, dir), `{"key":"ann","state":1}`+"\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
