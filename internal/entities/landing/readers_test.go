//go:build slow

package landing_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/view"
	"github.com/sheaf-go/sheaf/vnode"
)

const tellers, mostTransfers, accounts = 3, 200, 5

// inMemory returns a context in which any config has one new store.
func inMemory(t *testing.T) (context.Context, backend.Objects) {
	t.Helper()
	store, err := backend.InProcess().Open(t.Context())
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return storehook.With(t.Context(), func(backend.Objects) backend.Objects { return store.Objects() }), store.Objects()
}

func TestNoSnapshotShowsHalfOfATransaction(t *testing.T) {
	t.Parallel()
	t.Run("three members", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := sheaftest.NewCluster(t, newBank(), 3)
			a := auditOf(t, c.Member(1))
			a.watchTransfers(c.Member(0), c.Member(1), c.Member(2))
		})
	})

	// Without a time-out, no command has an early copy.
	for name, timeout := range map[string]time.Duration{"early copies": time.Minute, "a journal alone": 0} {
		t.Run(name, func(t *testing.T) {
			cfg := sheaf.Config{State: backend.Local(t.TempDir()), Epoch: 2 * time.Millisecond}
			cfg.State.VnodeCapacity = 8
			cfg.State.Journal = true
			synctest.Test(t, func(t *testing.T) {
				ctx, _ := inMemory(t)
				ctx = storehook.WithJournal(ctx, disktest.NewJournal(1).Mount(disktest.After(time.Millisecond)))
				app := newBank()
				app.TurnTimeout = timeout
				a := auditOf(t, open(ctx, t, cfg, app))
				outside, err := view.Open(ctx, cfg.State, entity.ViewConfig[bank]{Every: time.Millisecond})
				must(t, err)
				defer outside.Close()
				a.views = append(a.views, outside)
				a.watchTransfers(a.in)
			})
		})
	}
}

// audit reads the epochs of an instance in every way.
type audit struct {
	t     *testing.T
	in    *instance
	views []*entity.View[bank]
	index *entity.Index[Account] // of the first

	shown  map[vnode.Epoch]bool // by the first view
	halves []vnode.Epoch        // that have stored only a part of a transaction
	raw    []byte               // the export of the last of these
}

func auditOf(t *testing.T, in *instance) *audit {
	t.Helper()
	v, err := view.Of(t.Context(), in, nil)
	must(t, err)
	t.Cleanup(func() { must(t, v.Close()) })
	index := entity.NewIndex(v, func(_ string, a *Account) (string, int, bool) { return "", a.Cents, true })
	return &audit{t: t, in: in, views: []*entity.View[bank]{v}, index: index, shown: map[vnode.Epoch]bool{}}
}

// watchTransfers reads while each teller makes transfers on one of some members. They go on until the first view has
// shown some epochs that have stored half a transaction.
func (a *audit) watchTransfers(members ...*instance) {
	t, parts := a.t, inside.PartsOf[state](a.in)
	enough, stop := context.WithCancel(t.Context())
	defer stop()
	var load sync.WaitGroup
	for teller := range tellers {
		load.Go(func() {
			defer stop()
			for n := 0; n < mostTransfers && enough.Err() == nil; n++ {
				from := 2*teller + n
				c := transfer{strconv.Itoa(from % accounts), strconv.Itoa((from + 1) % accounts), 1 + n}
				if err := entity.Tell(t.Context(), members[teller%len(members)], strconv.Itoa(teller), c); err != nil {
					t.Error(err)
				}
			}
		})
	}

	for last := vnode.Epoch(0); a.halvesShown() < 3; {
		rec, err := parts.Await(enough, func(rec *ledger.Record) bool { return rec.Epoch > last })
		if err != nil {
			break
		}
		last = rec.Epoch
		a.checkViews()
		a.checkEpoch(rec)
		a.checkViews()
	}
	stop()
	load.Wait()
	if a.halvesShown() == 0 {
		t.Fatal("the view has shown no epoch that has stored half a transaction, so the test says nothing")
	}
	checkImport(t, a.raw)
}

func (a *audit) halvesShown() (n int) {
	for _, epoch := range a.halves {
		if a.shown[epoch] {
			n++
		}
	}
	return n
}

func (a *audit) checkViews() {
	for i, v := range a.views {
		s := v.Snapshot()
		if sum := totalsOf(s.All()); !sum.isWhole() {
			a.t.Errorf("view %d has %+v at epoch %d", i, sum, s.Epoch())
		}
		if i == 0 {
			a.shown[s.Epoch()] = true
		}
	}
	page, err := a.index.Page("", "", accounts)
	cents := 0
	for _, row := range page.Rows {
		cents += row.State.Cents
	}
	if err != nil || cents != 0 {
		a.t.Errorf("the index has %d cents at epoch %d, and the error %v", cents, page.Epoch, err)
	}
}

func (a *audit) checkEpoch(rec *ledger.Record) {
	t, parts := a.t, inside.PartsOf[state](a.in)
	scan := a.in.At(t.Context(), rec.Epoch)
	shown, stored := maps.Collect(scan.All()), map[string]state{}
	err := ledger.Export(t.Context(), parts.Objects, rec, func(_ vnode.ID, e vnode.Entry) error {
		var s state
		err := parts.Codec.Decode(e.Value, &s)
		stored[string(e.Key)] = s
		return err
	})
	if errors.Is(scan.Err(), sheaf.ErrNoEpoch) || err != nil {
		return // it is collected
	}
	if sum := totalsOf(maps.All(shown)); scan.Err() != nil || !sum.isWhole() {
		t.Errorf("epoch %d has %+v, and the error %v", rec.Epoch, sum, scan.Err())
	}
	if err := checkRows(shown); err != nil {
		t.Errorf("epoch %d: %v", rec.Epoch, err)
	}

	var raw bytes.Buffer
	if !totalsOf(maps.All(stored)).isWhole() {
		if lifecycle.WriteRaw(t.Context(), parts.Objects, rec, json.NewEncoder(&raw), nil) == nil {
			a.halves = append(a.halves, rec.Epoch)
			a.raw = raw.Bytes()
		}
	}
}

// checkImport continues a raw export in a store with other vnodes, until all its transactions have ended.
func checkImport(t *testing.T, raw []byte) {
	t.Helper()
	id, exported, err := lifecycle.ReadRaw(bytes.NewReader(raw))
	must(t, err)
	id.Capacity = 3
	id.Cluster = backend.Config{}.Cluster.WithDefaults().Name
	ctx, objects := inMemory(t)
	_, err = lifecycle.Import(ctx, objects, id, []lifecycle.State{exported}, "import", nil)
	must(t, err)

	cfg := sheaf.Config{Epoch: 10 * time.Millisecond, Retain: 100}
	cfg.State.VnodeCapacity = id.Capacity
	in := open(ctx, t, cfg, newBank())
	var all map[string]state
	for end := time.Now().Add(30 * time.Second); all == nil || hasWork(all); {
		if time.Now().After(end) {
			t.Fatal("the transactions of the import do not end")
		}
		<-time.After(10 * time.Millisecond)
		must(t, in.Flush(ctx))
		scan := in.At(ctx, in.Status().Epoch)
		all = maps.Collect(scan.All())
		must(t, scan.Err())
	}
	must(t, checkRows(all))
	if sum := totalsOf(maps.All(all)); !sum.isWhole() || sum.transfers == 0 {
		t.Errorf("the import has ended with %+v", sum)
	}
}

func hasWork(all map[string]state) bool {
	for _, s := range all {
		if !s.Pending.IsZero() {
			return true
		}
	}
	return false
}
