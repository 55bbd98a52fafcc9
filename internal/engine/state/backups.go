package state

import (
	"context"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/sidecar"
)

// backupsFor is how long the sidecar object on the backups is not read again. A page asks every second.
const backupsFor = 10 * time.Second

// Backups knows the newest backup of the store.
type Backups struct {
	objects backend.Objects

	mu     sync.Mutex // guards the fields below
	newest api.BackupOverview
	asked  time.Time
}

// Newest describes the newest backup. Only one caller at a time waits for the store.
func (b *Backups) Newest(ctx context.Context) api.BackupOverview {
	b.mu.Lock()
	newest, fresh := b.newest, time.Since(b.asked) < backupsFor
	if !fresh {
		b.asked = time.Now()
	}
	b.mu.Unlock()
	if fresh {
		return newest
	}
	locations, err := sidecar.Backups(ctx, b.objects)
	if newest.Unread = ""; err != nil {
		newest.Unread = err.Error()
	}
	for _, l := range locations {
		if l.Number > 0 && !l.Time.Before(newest.Time) {
			newest.Number, newest.Epoch, newest.Time = l.Number, l.Epoch, l.Time
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.newest = newest
	return newest
}
