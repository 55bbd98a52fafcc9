//go:build slow

package main_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// fillDisk takes all room that is left, as the log of another program would.
func fillDisk(t *testing.T, disk string) {
	t.Helper()
	f, err := os.CreateTemp(disk, "log")
	must(t, err)
	for block := make([]byte, 4096); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	must(t, f.Close())
}

// The history of the store is held by a pin, and another program takes the room again between the
// commands.
func TestUnpinAndGCWorkOnAFullDisk(t *testing.T) {
	t.Parallel()
	disk := disktest.Small(t, "64m")
	cfg := sheaf.Config{State: backend.Local(filepath.Join(disk, "state"))}
	cfg.State.VnodeCapacity, cfg.State.Memory, cfg.State.CacheDir = 1, 1<<20, t.TempDir()
	keys := make([]string, 2000)
	for i := range keys {
		keys[i] = fmt.Sprintf("%d.%0500d", i, 0)
	}
	const runs = 6
	for run := range runs {
		must(t, openCounter(t, cfg, keys...).Close(t.Context()))
		if run == 0 {
			call(t, "pin", "--state", cfg.State.Path, "--name", "first").want(t, 0)
		}
	}

	fillDisk(t, disk)
	_, err := sheaf.Open(t.Context(), cfg, counter[string]())
	if !errors.Is(err, backend.ErrFull) || !strings.Contains(err.Error(), "sheaf gc") {
		t.Fatalf("open on a full disk: got %v, want ErrFull and the way out", err)
	}
	call(t, "pin", "--state", cfg.State.Path, "--name", "second").want(t, 1, "no space")
	call(t, "backup", "--state", cfg.State.Path, "--to", filepath.Join(t.TempDir(), "backups")).want(t, 0)
	call(t, "unpin", "--state", cfg.State.Path, "--name", "first").want(t, 0)
	fillDisk(t, disk)
	call(t, "gc", "--state", cfg.State.Path, "--retain", "2").want(t, 0)

	in := openCounter(t, cfg, keys[0])
	must(t, in.Flush(t.Context()))
	if got, _, err := in.Get(t.Context(), keys[0]); got != runs+1 || err != nil {
		t.Errorf("got %d, %v, want %d", got, err, runs+1)
	}
	must(t, in.Close(t.Context()))

	// A store of an earlier release has no reserve.
	must(t, os.RemoveAll(filepath.Join(cfg.State.Path, ".sheaf", "reserve")))
	fillDisk(t, disk)
	call(t, "gc", "--state", cfg.State.Path, "--retain", "2").want(t, 1, "no reserve left: free 2 MiB")
}

// The backup is whole, so nothing that loses epochs may be advised.
func TestHealOnAFullDiskAsksForRoom(t *testing.T) {
	t.Parallel()
	disk := disktest.Small(t, "24m")
	cfg := sheaf.Config{State: backend.Local(filepath.Join(disk, "state"))}
	must(t, openCounter(t, cfg, "a", "b").Close(t.Context()))
	b := backUp(t, cfg.State.Path)
	must(t, openCounter(t, cfg, "c").Close(t.Context()))
	path := filepath.Join(b.state, b.objects[0])
	whole := spoil(t, path, flipMiddle)

	fillDisk(t, disk)
	if notes := b.heal(t).want(t, 1, "freeing room").notes; strings.Contains(notes, "rollback") {
		t.Errorf("the advice is %s", notes)
	}
	junk, _ := filepath.Glob(filepath.Join(disk, "log*"))
	must(t, os.Remove(junk[0]))
	b.heal(t).want(t, 0)
	wantBytes(t, path, whole)
}
