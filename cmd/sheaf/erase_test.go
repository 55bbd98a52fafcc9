package main_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

func TestEraseWaitsForAStoppedProgramAndAsksARunningOne(t *testing.T) {
	t.Parallel()
	state := backend.Local(t.TempDir())
	state.EraseAfter = 720 * time.Hour
	level := 6
	whileOpen := func(do func()) {
		in, err := sheaf.Open(storehook.WithLevel(t.Context(), level), sheaf.Config{State: state}, counter[string]())
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(t.Context())
		do()
	}
	says := func(code int, text string, args ...string) {
		t.Helper()
		got := fmt.Sprint(call(t, append(args, "--state", state.Path)...).want(t, code))
		if !strings.Contains(got, text) {
			t.Errorf("%v: got %s, want %q", args, got, text)
		}
	}

	whileOpen(func() { says(1, "start the program with this release", "erase") })
	level = 0
	whileOpen(func() { says(0, "would rewrite the state", "erase", "--dry-run") })
	says(1, "at its next start", "erase", "--wait", "0s")
	says(0, "no program has begun to erase", "inspect")
	says(0, "would cancel", "erase", "--cancel", "--dry-run")
	says(0, "cancelled erasing", "erase", "--cancel")
	says(1, "nothing was cancelled", "erase", "--cancel")
	whileOpen(func() { says(0, "erased all that was deleted before", "erase") })
	says(0, "erased_through", "inspect", "--json")
}
