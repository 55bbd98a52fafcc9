//go:build slow

package lab_test

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/view"
)

// racing is a program that seals 200 epochs a second, and its store as a far reader sees it.
type racing struct {
	in  *sheaf.Instance[string, event, int]
	far backend.Objects
}

func race(t *testing.T) racing {
	t.Helper()
	store := newObjects(t)
	near := farStore{store, 5 * time.Millisecond, new(atomic.Int64)}
	ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return near })
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Config{VnodeCapacity: 4}}, counting(nil))
	must(t, err)
	p, err := in.Producer(ctx, "caller")
	must(t, err)
	go func() {
		for id := uint64(0); ctx.Err() == nil; id++ {
			_, _ = sheaf.Ask[int](ctx, p, asking(id%100))
		}
	}()
	t.Cleanup(func() {
		_ = in.Close(ctx) // it has ended
		<-time.After(time.Minute)
	})
	<-time.After(8 * time.Second) // the floor has begun to rise
	if counts := in.Status().Counts; counts.Sealed < 8*150 || counts.OldRecords == 0 {
		t.Fatalf("the program is too slow, or collects nothing: %+v", counts)
	}
	return racing{in, farStore{store, 50 * time.Millisecond, new(atomic.Int64)}}
}

func TestFarReadersGetThroughAtAnyPaceOfEpochs(t *testing.T) {
	slowtest.Bulky(t)
	synctest.Test(t, func(t *testing.T) {
		r := race(t)
		within := func(limit time.Duration) context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			t.Cleanup(cancel)
			return storehook.With(ctx, func(backend.Objects) backend.Objects { return r.far })
		}

		// What every command begins with.
		before := r.in.Status().Epoch
		store, err := lifecycle.Open(within(3*time.Second), r.far)
		if err != nil || store.Newest.Epoch < before {
			t.Fatalf("open: got %v, want an epoch from %d on", err, before)
		}

		before = r.in.Status().Epoch
		from := lifecycle.Origin{Store: store, Warn: func(err error) { t.Log(err) }}
		done, err := lifecycle.Backup(within(30*time.Second), from, newObjects(t), lifecycle.BackupOptions{})
		if err != nil || done.Point.Epoch < before {
			t.Fatalf("backup: got %v, want an epoch from %d on", err, before)
		}

		// A view opens, and keeps up.
		v, err := view.Open(within(10*time.Second), backend.Local(t.TempDir()), view.Config[string, int]{})
		must(t, err)
		defer v.Close()
		<-time.After(5 * time.Second)
		if behind := r.in.Status().Epoch - v.Status().Epoch; behind > 1000 {
			t.Errorf("the view is %d epochs behind: %+v", behind, v.Status())
		}
	})
}

// Five seconds of these epochs would be 200 MB, for a state of 200 KB.
func TestQuickAndLargeEpochsAreNotKeptForSeconds(t *testing.T) {
	slowtest.Bulky(t)
	synctest.Test(t, func(t *testing.T) {
		store := newObjects(t)
		near := farStore{store, 5 * time.Millisecond, new(atomic.Int64)}
		ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return near })
		cfg := sheaf.Config{State: backend.Config{VnodeCapacity: 1}}
		in, err := sheaf.Open(ctx, cfg, sheaf.App[string, string, []byte]{
			Name: "large", KeyOf: func(key string) string { return key },
			Update: func(_ *sheaf.Turn, state *[]byte, _ string) error {
				*state = make([]byte, 200_000)
				_, err := rand.Read(*state)
				return err
			},
		})
		must(t, err)
		for range 800 {
			_, err := sheaf.Ask[sheaf.Ignored](ctx, in, "key")
			must(t, err)
		}
		must(t, in.Close(ctx))
		<-time.After(time.Minute)

		stored, err := lifecycle.Open(t.Context(), store)
		must(t, err)
		if kept := stored.Newest.Seq - stored.Newest.Floor.Seq; kept < 100 || kept > 250 {
			t.Errorf("%d records are kept, want those of about 32 MiB", kept)
		}
	})
}
