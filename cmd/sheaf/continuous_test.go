//go:build slow

package main_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

func TestCommandsFindTheContinuousBackupOfAConfig(t *testing.T) {
	t.Parallel()
	state := backend.Disk(filepath.Join(t.TempDir(), "state"))
	state.Backup, state.EraseAfter = t.TempDir(), time.Hour
	config := proctest.ConfigFile(t, state)
	must(t, openCounter(t, sheaf.Config{State: state}, "ann").Close(t.Context()))
	first, between := exportOf(t, state.Path), time.Now().Format(time.RFC3339Nano)

	in := openCounter(t, sheaf.Config{State: state}, "bob")
	must(t, in.Flush(t.Context()))
	says(t, "erase --config "+config, "but the continuous backup in "+state.Backup+" holds the erased data until")
	must(t, in.Close(t.Context()))
	last := exportOf(t, state.Path)
	listing := says(t, "backups --verify --config "+config, "backup 2: ", "all are whole")
	_, listed, _ := strings.Cut(listing, "as of ")
	listed, _, _ = strings.Cut(listed, ",")

	for flags, want := range map[string]string{"": last, " --time " + between: first, " --time " + listed: first} {
		must(t, os.RemoveAll(state.Path))
		says(t, "restore --config "+config+flags, "restored")
		if got := exportOf(t, state.Path); got != want || first == last {
			t.Errorf("restore%s: got %s, want %s", flags, got, want)
		}
	}
	ahead := time.Now().UTC().Add(2 * time.Hour).Format("2006-01-02 15:04Z")
	must(t, os.RemoveAll(state.Path))
	call(t, "restore", "--config", config, "--time", ahead).want(t, 0, "in the future")
	call(t, "restore", "--config", config, "--time", "1h").want(t, 1, "the oldest is of")
	call(t, "restore", "--config", config, "--time", "1h", "--backup", "1").want(t, 2, "give only one of")
	call(t, "restore", "--config", proctest.ConfigFile(t, backend.Disk(state.Path))).want(t, 2, "--from is missing")
}

func TestRollbackByItsConfigKeepsANewDiskFromTheUndoneState(t *testing.T) {
	t.Parallel()
	state := backend.Disk(filepath.Join(t.TempDir(), "state"))
	state.Backup, state.RestoreIfEmpty = t.TempDir(), true
	config := proctest.ConfigFile(t, state)
	must(t, openCounter(t, sheaf.Config{State: state}, "ann").Close(t.Context()))
	want := exportOf(t, state.Path)
	says(t, "pin --name good --config "+config, "good")
	must(t, openCounter(t, sheaf.Config{State: state}, "bob").Close(t.Context()))
	call(t, "rollback", "--config", config, "--pin", "good").want(t, 0, "until the program starts on this directory")

	moved := state
	moved.Path = filepath.Join(t.TempDir(), "new disk")
	_, err := sheaf.Open(t.Context(), sheaf.Config{State: moved}, counter[string]())
	if !errors.Is(err, sheaf.ErrOccupied) {
		t.Fatalf("a start on a new disk: got %v, want ErrOccupied", err)
	}
	must(t, openCounter(t, sheaf.Config{State: state}).Close(t.Context()))
	must(t, openCounter(t, sheaf.Config{State: moved}).Close(t.Context()))
	if got := exportOf(t, moved.Path); got != want {
		t.Errorf("the new disk has %s, want %s", got, want)
	}
}
