//go:build slow

package continuous_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/continuous"
)

// withBadRelease returns the disk of a closed program with one vote before its savepoint, and two after it.
func (s *site) withBadRelease() backend.Objects {
	disk := s.newDisk()
	p := s.start(disk, restoring)
	p.vote("ann", 1, time.Second)
	_, err := p.in.Pin(s.Context(), "before")
	must(s, err)
	p.vote("ann", 2, time.Second)
	p.close()
	return disk
}

// rollBack does what the command does with a config, by a way to the bucket.
func (s *site) rollBack(disk, link backend.Objects) error {
	ctx, cfg := s.hooked(disk, link)
	mark := func() error { return continuous.MarkUndone(ctx, cfg.State, disk) }
	back := lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "before"}, BeforeCommit: mark}
	_, err := lifecycle.Rewrite(ctx, s.opened(disk), "rollback", back)
	return err
}

func TestNewDiskDoesNotRestoreWhatARollbackHasUndone(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.withBadRelease()
		must(t, s.rollBack(disk, s.bucket))
		must(t, s.rollBack(disk, s.bucket)) // the newest point is now of the parent's parent

		next, points := s.newDisk(), len(s.points())
		_, err := s.try(next, restoring)
		if !errors.Is(err, sheaf.ErrOccupied) || !strings.Contains(err.Error(), "rolled back") {
			t.Fatalf("a start on a new disk: got %v, want ErrOccupied", err)
		}
		if got := len(s.points()); got != points {
			t.Errorf("the refused start has left %d points of %d", got, points)
		}

		s.start(disk, restoring).close()
		s.start(next, restoring).want("ann", 1)
	})
}

func TestRollbackThatCannotMarkTheBackupChangesNothing(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.withBadRelease()
		link := backendtest.NewFaults(s.bucket, 1)
		link.Crash()
		if err := s.rollBack(disk, link); err == nil {
			t.Fatal("the rollback has succeeded without the bucket")
		}
		s.start(disk, restoring).want("ann", 3)
	})
}

func TestRollbackOfAnOlderCopyDoesNotMarkTheBackup(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.withBadRelease()
		older := s.copyOf(disk)
		p := s.start(disk, restoring)
		p.vote("ann", 1, time.Second)
		p.close()
		if err := s.rollBack(older, s.bucket); !errors.Is(err, sheaf.ErrOccupied) {
			t.Fatalf("got %v, want ErrOccupied", err)
		}
		s.start(s.newDisk(), restoring).want("ann", 4)
	})
}
