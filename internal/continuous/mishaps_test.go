//go:build slow

package continuous_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

func keepingTwo(p *program) { p.cfg.Retain = 2 }
func unset(p *program)      { p.cfg.State.Backup = "" }

// The program writes its state again from memory, and must do the same for its note on the backup.
func TestStoreThatWasEmptiedUnderItsProgramKeepsItsLocation(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk, keepingTwo)
		p.vote("ann", 3, time.Second)
		for key := range s.objects(disk, "") {
			must(t, disk.Delete(t.Context(), key))
		}
		p.vote("ann", 20, time.Second)
		p.link.Add(backendtest.Rule{})
		p.vote("ann", 100, time.Second)
		p.crash()
		s.wantNewestPointCollected(disk)

		s.start(disk).close()
		s.wantBackedUp(newest(), "ann", 123)
	})
}

// wantNewestPointCollected checks that only its lineage can still admit a store.
func (s *site) wantNewestPointCollected(disk backend.Objects) {
	s.Helper()
	points := s.points()
	key := layout.Record(points[len(points)-1].Last)
	if s.objects(disk, key)[key] > int64(len(layout.EmptyFence)) {
		s.Fatalf("the store still has %s", key)
	}
}

// Both processes get the lock, and the first makes points between the second's look and its term.
func TestSecondProcessOnOneDiskContinuesTheBackup(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		first := s.start(disk)
		first.vote("ann", 2, time.Second)
		started := make(chan error)
		var second *program
		go func() {
			var err error
			second, err = s.try(disk, func(p *program) {
				p.link.Add(backendtest.Rule{Times: 1, Delay: 1500 * time.Millisecond})
			})
			started <- err
		}()
		synctest.Wait()
		first.vote("ann", 1, time.Second)
		must(t, <-started)

		second.vote("ann", 3, time.Second)
		second.wantUpToDate()
		s.wantBackedUp(newest(), "ann", 6)
	})
}

func TestRefusedSecondProcessDoesNotLockTheFirstOut(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk, keepingTwo)
		p.vote("ann", 2, time.Second)
		if _, err := s.try(disk, func(p *program) { p.app.Name = "other" }); err == nil {
			t.Fatal("another app has opened the store")
		}
		p.vote("ann", 20, time.Second)
		p.link.Add(backendtest.Rule{})
		p.vote("ann", 100, time.Second)
		p.crash()
		s.wantNewestPointCollected(disk)

		s.start(disk).close()
		s.wantBackedUp(newest(), "ann", 122)
	})
}

// The copy passes its original, and forgets the record with the number of the newest point.
func TestOlderCopyThatRanWithoutTheSettingAddsNothing(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 2, time.Second)
		old := s.copyOf(disk)
		p.vote("ann", 2, time.Second)
		p.close()
		for range 2 {
			p = s.start(old, unset, func(p *program) { p.cfg.Retain = 2 })
			p.vote("bob", 50, 0)
			p.close()
		}
		s.wantRefused(old, "older copy")
	})
}

// mount is a path at which one disk or another is found.
type mount struct {
	backend.Objects
	now atomic.Pointer[backend.Objects]
}

func (m *mount) disk() backend.Objects { return *m.now.Load() }

func (m *mount) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	return m.disk().Get(ctx, key, part)
}

func (m *mount) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	return m.disk().List(ctx, prefix, yield)
}

func (m *mount) Create(ctx context.Context, key string, data []byte) error {
	return m.disk().Create(ctx, key, data)
}

func (m *mount) Put(ctx context.Context, key string, data []byte) error {
	return m.disk().Put(ctx, key, data)
}

func (m *mount) Delete(ctx context.Context, key string) error { return m.disk().Delete(ctx, key) }

// Meanwhile the program fills the folder below the mount, whose points have the same numbers.
func TestLocationThatWasAwayKeepsItsOldPoints(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		mounted, below := s.bucket, s.newDisk()
		path := &mount{Objects: mounted}
		path.now.Store(&mounted)
		s.bucket = path
		p := s.start(s.newDisk())
		p.vote("ann", 10, time.Second)
		path.now.Store(&below)
		p.vote("bob", 5, time.Second)
		path.now.Store(&mounted)
		p.vote("eve", 5, time.Second)

		p.wantWarning("was emptied")
		s.wantWhole()
		s.wantBackedUp(newest(), "bob", 5)
	})
}

// A new folder would be on the disk of the store, and the backup would look healthy.
func TestFolderOfTheBackupIsNotMadeASecondTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) })
		root := t.TempDir()
		state := backend.Local(filepath.Join(root, "state"))
		state.Backup = filepath.Join(root, "mount", "votes")
		start := func() *program {
			in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, votes())
			must(t, err)
			t.Cleanup(func() { _ = in.Close(context.Background()) })
			return &program{site: &site{T: t}, in: in}
		}
		p := start()
		p.vote("ann", 1, time.Second)
		p.close()
		must(t, os.RemoveAll(state.Backup))

		p = start()
		p.vote("ann", 1, 15*time.Second)
		p.wantWarning("mount its disk")
		if _, err := os.Stat(state.Backup); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("look for the folder: got %v, want none", err)
		}

		must(t, os.Mkdir(state.Backup, 0o700))
		<-time.After(15 * time.Second)
		p.wantUpToDate()
	})
}

func TestMistypedURLIsNoFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, location := range []string{"s3:/backups/votes", "s3//backups/votes", "GS:backups"} {
		state := backend.Disk("state")
		state.Backup = location
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, votes())
		if err == nil {
			must(t, in.Close(t.Context()))
		}
		if err == nil || !strings.Contains(err.Error(), "://") {
			t.Errorf("%s: got %v, want an error that shows the form of a URL", location, err)
		}
	}
}

// Its lease has lapsed, so it tries no record, by which any other process would learn of its successor.
func TestDeposedProcessWithoutItsLeaseEnds(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		first := s.start(disk, restoring)
		first.vote("a", 1, 2*time.Second)
		outage := first.link.Add(backendtest.Rule{Hold: true})
		<-time.After(15 * time.Second)

		second := s.start(disk, restoring)
		second.vote("a", 1, 2*time.Second)
		second.crash()
		outage.Release()
		<-time.After(time.Minute)
		if err := first.in.Err(); !errors.Is(err, sheaf.ErrSuperseded) {
			t.Errorf("the first process has the error %v", err)
		}
	})
}

// Otherwise it would take the location back, or advise to move the directory of its successor away.
func TestDeposedProcessLeavesTheBackupToItsSuccessor(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		first := s.start(disk)
		first.vote("a", 1, 2*time.Second)
		suspended := first.link.Add(backendtest.Rule{Hold: true, Times: 1})
		first.vote("a", 1, 2*time.Second)
		first.disk.Add(backendtest.Rule{Op: backendtest.Create, Hold: true}) // so it learns of no successor

		second := s.start(disk)
		second.vote("a", 1, 2*time.Second)
		suspended.Release()
		<-time.After(5 * time.Second)
		first.wantWarning("another process has opened the store")

		second.vote("a", 1, 2*time.Second)
		second.wantUpToDate()
		s.wantBackedUp(newest(), "a", 4)
	})
}
