//go:build slow

package main_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// spell runs an app that emits the letters of its events, with one epoch for each event. It returns what the sink took.
func spell(t *testing.T, dir string, down bool, events ...string) (took string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		out, app := sheaf.NewOutput[string]("letters"), counter[string]()
		app.Update = func(turn *sheaf.Turn, _ *int64, k string) error {
			for _, letter := range k {
				out.Emit(turn, string(letter))
			}
			return nil
		}
		app.Outputs = []sheaf.Outlet{out.To(sheaf.SinkFunc[string](func(_ context.Context, m sheaf.Messages[string]) error {
			if down {
				return errors.New("down")
			}
			for _, x := range m.All {
				took += x.Value
			}
			return nil
		}))}
		state := backend.Local(dir)
		state.VnodeCapacity = 2
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, app)
		if err != nil {
			t.Fatal(err)
		}
		p, err := in.Producer(t.Context(), "p")
		for i := 0; i < len(events) && err == nil; i++ {
			if _, err = p.Send(t.Context(), events[i]); err == nil {
				err = p.Flush(t.Context())
			}
		}
		if closed := in.Close(t.Context()); err != nil || (closed != nil) != down {
			t.Errorf("send: %v; close: %v", err, closed)
		}
		<-time.After(time.Second) // for the goroutines of the actor library
	})
	return took
}

func TestMessagesAreSkippedAndSentAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	spell(t, dir, true, "abc", "de", "f")
	run := func(line string) answer {
		return call(t, append(strings.Fields(line), "--state", dir, "--name", "letters")...)
	}
	run("skip-output").want(t, 2, "--epoch is missing")
	run("skip-output --epoch 1 --message 0").want(t, 2, "messages count from 1")
	run("skip-output --epoch 9").want(t, 1, "epoch 9 is not committed")
	run("resend-output --epoch 1").want(t, 1, "still to be sent")
	run("skip-output --epoch 2").want(t, 0)
	if got, want := run("skip-output --epoch 1 --message 2 --json").want(t, 0).out, `{"output":"letters","epoch":1,"through":1,"message":2}`+"\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := call(t, "inspect", "--state", dir).want(t, 0).out; !strings.Contains(got, "bytes up to epoch 3 wait") || !strings.Contains(got, "skips message 2") {
		t.Errorf("inspect: got %s, want what waits and what is skipped", got)
	}
	if got := spell(t, dir, false); got != "acf" {
		t.Errorf("the sink took %q, want acf", got)
	}
	run("skip-output --epoch 2").want(t, 1, "already")
	if got := run("resend-output --epoch 2 --json").want(t, 0).out; !strings.Contains(got, `/1/3"`) {
		t.Errorf("got %s, want the position of the last message of epoch 1", got)
	}
	if got := spell(t, dir, false); got != "def" {
		t.Errorf("the sink took %q again, want def", got)
	}
	call(t, "gc", "--state", dir, "--retain", "2").want(t, 0)
	run("resend-output --epoch 2").want(t, 1, "only from epoch 4 on")
	run("resend-output --time 1999-12-31T00:00:00Z").want(t, 1, "only from epoch 4 on", "32 MiB")
}

func TestMessagesAreSentAgainFromATime(t *testing.T) {
	t.Parallel()
	dir, letters := t.TempDir(), strings.Repeat("abcdefghij", 15)
	spell(t, dir, false, strings.Split(letters, "")...) // at the first instant of virtual time, or a little later
	call(t, "gc", "--state", dir).want(t, 0)
	run := func(line string) answer {
		return call(t, append(strings.Fields(line), "--state", dir, "--name", "letters")...)
	}
	run("resend-output --time 5s --epoch 1").want(t, 2, "only one of")
	run("resend-output --time yesterday").want(t, 2, `--time is "yesterday"`)
	run("resend-output --time=").want(t, 2, "--time is empty")
	run("resend-output --time 5s").want(t, 1, "no checkpoint was committed after")
	run("resend-output --time 1999-12-31T23:59:30Z").want(t, 0)
	if got := spell(t, dir, false); got != letters {
		t.Errorf("the sink took %q again, want all", got)
	}
}

func TestCommandsKeepAndCheckParcels(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	spell(t, dir, true, "abc", "de")
	call(t, "gc", "--state", dir, "--retain", "2").want(t, 0)
	call(t, "adopt", "--state", dir, "--cluster", "sheaf").want(t, 0)
	call(t, "verify", "--state", dir).want(t, 0)
	var shown struct{ Outputs []struct{ Parcels []string } }
	if err := json.Unmarshal([]byte(call(t, "inspect", "--state", dir, "--json").want(t, 0).out), &shown); err != nil {
		t.Fatal(err)
	}
	key := shown.Outputs[0].Parcels[0]
	file, aside := filepath.Join(dir, key), filepath.Join(t.TempDir(), "aside")
	if err := os.Rename(file, aside); err != nil {
		t.Fatal(err)
	}
	call(t, "verify", "--state", dir).want(t, 1, key, "is missing", `output "letters", epochs 1 to 2`)
	if err := os.Rename(aside, file); err != nil {
		t.Fatal(err)
	}
	call(t, "pin", "--state", dir, "--name", "backup").want(t, 0)
	if got := spell(t, dir, false); got != "abcde" {
		t.Errorf("the sink took %q, want abcde", got)
	}
	call(t, "gc", "--state", dir, "--retain", "2").want(t, 0)
	if _, err := os.Stat(file); err != nil {
		t.Errorf("the parcel of a pin: %v", err)
	}
	call(t, "unpin", "--state", dir, "--name", "backup").want(t, 0)
	call(t, "gc", "--state", dir, "--retain", "2").want(t, 0)
	if _, err := os.Stat(file); err == nil {
		t.Error("a parcel that nothing names is left")
	}
}

func TestParkedMessagesOutliveAGapInTheLedger(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	spell(t, dir, true, strings.Split("abcdefghi", "")...)
	if err := errors.Join(os.Remove(filepath.Join(dir, "ledger", "00000000000000000008")), os.Remove(filepath.Join(dir, "ledger", "head"))); err != nil {
		t.Fatal(err)
	}
	call(t, "verify", "--state", dir).want(t, 1, "sheaf adopt")
	call(t, "adopt", "--state", dir, "--cluster", "sheaf").want(t, 0)
	if got := spell(t, dir, false, "j"); got != "abcdefghij" {
		t.Errorf("the sink took %q, want a to j", got)
	}
}
