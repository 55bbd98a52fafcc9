//go:build slow

package continuous_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

// leaveOlderBackup returns a disk with three votes, whose location has no lease.
func (s *site) leaveOlderBackup() backend.Objects {
	disk := s.newDisk()
	p := s.start(disk)
	p.vote("ann", 3, time.Second)
	p.close()
	for key := range s.objects(s.bucket, "lease/") {
		must(s, s.bucket.Delete(s.Context(), key))
	}
	return disk
}

// answerAsV8 lets the last writer answer each call in its roll, until ctx ends.
func (s *site) answerAsV8(ctx context.Context) {
	name, err := s.bucket.Get(s.Context(), "writer", backend.Range{})
	must(s, err)
	write := func(key string) {
		text, _ := json.Marshal(map[string]string{"writer": string(name), "host": "old host", "beat": uuid.NewString()})
		_ = s.bucket.Put(context.Background(), key, text)
	}
	write("roll")
	go func() {
		for backoff.Pause(ctx, 3*time.Second) == nil {
			var found struct{ Call string }
			text, _ := s.bucket.Get(ctx, "roll", backend.Range{})
			if json.Unmarshal(text, &found) == nil && found.Call != "" {
				write("roll")
			}
		}
		if errors.Is(context.Cause(ctx), sheaf.ErrClosed) {
			write("closed")
		}
	}()
}

func TestUpgradeWaitsForAWriterOfV8(t *testing.T) {
	for end, most := range map[error]time.Duration{sheaf.ErrClosed: time.Second, errors.New("a crash"): 11 * time.Second} {
		onSite(t, func(t *testing.T, s *site) {
			s.leaveOlderBackup()
			ctx, stop := context.WithCancelCause(t.Context())
			s.answerAsV8(ctx)
			_, err := s.try(s.newDisk(), restoring)
			if locked, is := errors.AsType[*backend.LockedError](err); !is || locked.Holder != `"old host"` {
				t.Errorf("got %v, want a refusal that names the old host", err)
			}

			stop(end)
			pass(time.Millisecond)
			s.start(s.newDisk(), restoring, within(most)).want("ann", 3)
		})
	}
}

func TestShortJobContinuesItsOwnBackupOfV7(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.leaveOlderBackup())
		p.vote("ann", 1, time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		must(t, p.in.Close(ctx))
		s.wantBackedUp(newest(), "ann", 4)
	})
}
