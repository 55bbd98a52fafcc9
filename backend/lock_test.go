package backend_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// TestStoreInUseIsRefused checks which owners may open a store together. One process behaves here like several.
func TestStoreInUseIsRefused(t *testing.T) {
	for _, c := range []struct {
		first, second string
		refused       bool
	}{
		{"local", "local", true},
		{"local", "node-0", true},
		{"node-0", "local", true},
		{"node-0", "node-0", true},
		{"node-0", "node-1", false},
	} {
		dir := t.TempDir()
		config := func(who string) backend.Config {
			if who == "local" {
				return backend.Local(dir)
			}
			return backend.ObjectStore(fileURL(dir), who)
		}
		first := backendtest.Open(t, config(c.first))
		second, err := config(c.second).Open(t.Context())
		var locked *backend.LockedError
		if errors.As(err, &locked) != c.refused {
			t.Errorf("%s, then %s: got %v, want refused %t", c.first, c.second, err, c.refused)
		}
		if c.refused && (locked == nil || !strings.Contains(locked.Holder, fmt.Sprintf("pid %d on ", os.Getpid()))) {
			t.Errorf("%s, then %s: got %v, want the holder's pid", c.first, c.second, err)
		}
		if err == nil {
			_ = second.Close()
		}
		if err := first.Close(); err != nil {
			t.Fatal(err)
		}
		backendtest.Open(t, config(c.second)) // the lock is free again
	}
}

// TestLocksOfGoneInstancesEnd: the number of lock files does not grow with the ids that were ever in use.
func TestLocksOfGoneInstancesEnd(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	locks := filepath.Join(dir, ".sheaf", "instance")
	stays := backend.ObjectStore(fileURL(dir), "stays")
	backendtest.Open(t, stays)
	for i := range 5 {
		killed := filepath.Join(locks, fmt.Sprint("killed-", i))
		if err := errors.Join(os.WriteFile(killed+".lock", nil, 0o600), os.WriteFile(killed+".holder", nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := backendtest.Open(t, backend.ObjectStore(fileURL(dir), fmt.Sprint("closed-", i))).Close(); err != nil {
			t.Fatal(err)
		}
	}
	left, err := os.ReadDir(locks)
	if err != nil || len(left) != 2 {
		t.Errorf("got the files %v, %v, want the two of the instance that runs", left, err)
	}
	var locked *backend.LockedError
	if _, err := stays.Open(t.Context()); !errors.As(err, &locked) {
		t.Errorf("open with the id of the instance that runs: got %v, want a LockedError", err)
	}
}

// TestRemovedLocksGuard: many openers race for an id while its lock file comes and goes. At most one has it at a time.
func TestRemovedLocksGuard(t *testing.T) {
	t.Parallel()
	config := backend.ObjectStore(fileURL(t.TempDir()), "a")
	var holders, opened atomic.Int32
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for opened.Load() < 50 {
				s, err := config.Open(t.Context())
				if err != nil {
					continue
				}
				opened.Add(1)
				if n := holders.Add(1); n != 1 {
					t.Errorf("%d openers have the id at once", n)
				}
				holders.Add(-1)
				if err := s.Close(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// TestReplacedLockStays: somebody removes the directory under an owner, and another process begins there with the same id. The
// end of the first owner does not free the lock of the second.
func TestReplacedLockStays(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := backend.ObjectStore(fileURL(dir), "a")
	first := backendtest.Open(t, config)
	if err := os.RemoveAll(filepath.Join(dir, ".sheaf")); err != nil {
		t.Skipf("this system keeps files that are in use: %v", err)
	}
	backendtest.Open(t, config)
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	var locked *backend.LockedError
	if _, err := config.Open(t.Context()); !errors.As(err, &locked) {
		t.Errorf("open with the id of the second owner: got %v, want a LockedError", err)
	}
}

// TestKilledProcessFreesItsStore kills the owner of a store with SIGKILL.
func TestKilledProcessFreesItsStore(t *testing.T) {
	for _, config := range []func(string) backend.Config{
		backend.Local,
		func(dir string) backend.Config { return backend.ObjectStore(fileURL(dir), "node-0") },
	} {
		dir := t.TempDir()
		child := startChild(t, "hold", dir, config(dir).InstanceID)
		child.want(t, "open")
		var locked *backend.LockedError
		_, err := config(dir).Open(t.Context())
		if pid := fmt.Sprintf("pid %d on ", child.cmd.Process.Pid); !errors.As(err, &locked) || !strings.Contains(locked.Holder, pid) {
			t.Errorf("open while the child holds it: got %v, want LockedError with %q", err, pid)
		}
		child.kill(t)
		s := backendtest.Open(t, config(dir))
		wantNoTemp(t, dir)
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// holdChild opens a store, leaves a write unfinished and waits to be killed.
func holdChild(t *testing.T, dir, instance string) {
	c := backend.Local(dir)
	if instance != "" {
		c = backend.ObjectStore(fileURL(dir), instance)
	}
	s := backendtest.Open(t, c)
	w, err := s.Bucket().NewWriter(t.Context(), "unfinished", uploadOptions())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	fmt.Println("child: open")
	<-t.Context().Done()
}
