//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// littleMemory has room for about 100 keys in each of 8 vnodes, a fifth of manyKeys.
const (
	littleMemory = 64 << 10
	manyKeys     = 4000
)

// tabled is an instance with the setting state.memory, its disk, and what a plain loop has made of its events.
type tabled struct {
	*tallyInstance
	s    *store
	disk *disktest.Disk
	want map[string]int64
}

func (s *store) tryTabled(app tallyApp, want map[string]int64) (*tabled, error) {
	cfg, x := small(), &tabled{s: s, disk: new(disktest.Disk), want: want}
	cfg.State.Memory = littleMemory
	ctx := storehook.With(storehook.WithTables(s.t.Context(), storehook.Tables{Disk: x.disk}), func(backend.Objects) backend.Objects { return s.faults })
	in, err := sheaf.Open(ctx, cfg, app)
	if x.tallyInstance = in; err == nil {
		abortAtEnd(s.t, in)
	}
	return x, err
}

func (s *store) openTabled(app tallyApp, want map[string]int64) *tabled {
	s.t.Helper()
	return valueOf(s.tryTabled(app, want))(s.t)
}

// filled returns an instance with manyKeys.
func (s *store) filled(app tallyApp) *tabled {
	s.t.Helper()
	x := s.openTabled(app, map[string]int64{})
	x.addTo(0, manyKeys)
	return x
}

// restart crashes the instance, and returns the next one, which has no copy yet.
func (x *tabled) restart(app tallyApp) *tabled {
	x.s.t.Helper()
	x.s.crash(x.tallyInstance)
	if files, _ := x.disk.Use(); files != 0 {
		x.s.t.Errorf("an instance has left %d files open", files)
	}
	return x.s.openTabled(app, x.want)
}

// oneEach returns an event for each of some keys, and adds them to a plain loop's tallies.
func oneEach(want map[string]int64, from, to int) (all []event) {
	for n := from; n < to; n++ {
		all = append(all, event{Key: fmt.Sprint("k", n), Add: 1})
		want[all[len(all)-1].Key]++
	}
	return all
}

// addTo adds one to some keys, in epochs of a hundred.
func (x *tabled) addTo(from, to int) {
	x.s.t.Helper()
	p := producer(x.s.t, x.tallyInstance, "p")
	for some := range slices.Chunk(oneEach(x.want, from, to), 100) {
		send(x.s.t, p, some...)
		flush(x.s.t, p)
	}
}

func (x *tabled) wantRight(what string) {
	x.s.t.Helper()
	wantTallies(x.s.t, what, live(x.s.t, x.tallyInstance), x.want)
	if c := x.Status().Counts; c.Rejected != 0 || c.Panics != 0 {
		x.s.t.Errorf("%s: %d events were rejected, after %d panics", what, c.Rejected, c.Panics)
	}
}

func (x *tabled) wantSmall(what string) {
	x.s.t.Helper()
	if got := x.Status().Tables.StateBytes; got > littleMemory {
		x.s.t.Errorf("%s: the states take %d bytes of memory, want at most %d", what, got, littleMemory)
	}
}

func TestStatesLeaveTheMemoryAndComeBack(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x := s.filled(tallies())
		p := producer(t, x.tallyInstance, "deletes")
		for n := 0; n < manyKeys; n += 7 {
			send(t, p, event{Key: fmt.Sprint("k", n), Do: del})
			delete(x.want, fmt.Sprint("k", n))
		}
		flush(t, p)
		x.addTo(1000, manyKeys)
		x.wantSmall("after two rounds")
		before := x.Status().Tables
		x.wantRight("after two rounds")
		for n := range 200 {
			k := fmt.Sprint("k", n)
			got, found, err := x.Get(t.Context(), k)
			sealed, _, _, errSealed := x.GetSealed(t.Context(), k)
			if want, exists := x.want[k]; got != want || sealed != want || found != exists || errors.Join(err, errSealed) != nil {
				t.Fatalf("key %s: got %d and %d, found: %v, want %d: %v", k, got, sealed, found, want, errors.Join(err, errSealed))
			}
		}
		quiet(time.Second)
		now := x.Status().Tables
		if _, size := x.disk.Use(); now.StateBytes != before.StateBytes || now.Misses < 3000 || now.StoreReads != 0 || now.DiskBytes != size || size > x.Status().Bytes {
			t.Errorf("got %+v, before the reads %+v, with %d bytes on the disk and %d in the store", now, before, size, x.Status().Bytes)
		}
		x = x.restart(tallies())
		if st := x.Status(); int64(st.Counts.SliceBytes) > st.Bytes/4 {
			t.Errorf("the start has loaded %d of %d bytes", st.Counts.SliceBytes, st.Bytes)
		}
		x.wantRight("after a crash")
		s.wantWhole()
	})
}

func TestMemoryIsSwitchedOnAndOff(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		want := map[string]int64{}
		for round := range 2 {
			plain := &tabled{tallyInstance: s.open(small(), tallies()), s: s, want: want}
			plain.addTo(0, manyKeys)
			plain.wantRight("without the setting")
			closeAll(t, plain.tallyInstance)
			x := s.openTabled(tallies(), want)
			x.wantSmall("at the first start")
			if x.wantRight("at the first start"); round == 1 {
				x.disk.Damage(1)
				x.addTo(0, 100)
			}
			quiet(time.Second) // no event is needed to write the tables
			closeAll(t, x.tallyInstance)
			x = s.openTabled(tallies(), want)
			if st := x.Status(); int64(st.Counts.SliceBytes) > st.Bytes/4 {
				t.Errorf("the second start has loaded %d of %d bytes", st.Counts.SliceBytes, st.Bytes)
			}
			x.wantRight("at the second start")
			closeAll(t, x.tallyInstance)
		}
		s.wantWhole()
	})
}

func TestCommandsKeepTables(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x, archive := s.filled(tallies()), newStore(t)
		closeAll(t, x.tallyInstance)
		s.rewrite(lifecycle.RewriteOptions{})
		s.backUp(archive.objects, 1)
		restored, _ := archive.restored(0)
		for _, s := range []*store{s, restored} {
			x = s.openTabled(tallies(), x.want)
			if n := x.Status().Counts.SliceBytes; n != 0 {
				t.Errorf("the start has loaded %d bytes", n)
			}
			x.wantRight("after the command")
			s.wantWhole()
		}
	})
}

func TestRequestsInTablesCountOnce(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x := s.openTabled(answering(), map[string]int64{"a": 1})
		for range 3 {
			got, err := sheaf.AskOnce[receipt](t.Context(), producer(t, x.tallyInstance, "asks"), sheaf.Once{ID: "first"}, event{Key: "a", Add: 1})
			wantReceipt(t, "the request", got, err, "a", 1)
			x.addTo(0, 2000)
			x = x.restart(answering())
		}
		x.wantRight("at the end")
	})
}

func TestMigrationConvertsAllTablesOrNone(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x, app, broken := s.filled(tallies()), tallies(), true
		x.addTo(7, 8)
		closeAll(t, x.tallyInstance)
		app.Version, app.Migrate = 1, func(_ int, stored []byte) (n int64, err error) {
			if err = sheaf.CBOR[int64]().Decode(stored, &n); broken && n == 2 {
				err = errRefused
			}
			return 10 * n, err
		}
		_, err := s.tryTabled(app, nil)
		if _, typed := errors.AsType[*sheaf.DecodeError](err); !typed || !errors.Is(err, errRefused) || !strings.Contains(err.Error(), "key k7") {
			t.Fatalf("got %v, want a DecodeError for key k7", err)
		}
		for k := range x.want {
			x.want[k] *= 10
		}
		broken, x = false, &tabled{want: x.want}
		x = s.openTabled(app, x.want)
		x.wantSmall("while it migrates")
		x.addTo(0, 100)
		x = x.restart(app)
		if x.wantRight("after the migration"); s.opened().Newest.StateVersion != 1 {
			t.Error("the store does not have the new version")
		}
	})
}

func TestMemoryIsRefusedWithAResultOrABadDirectory(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, c := range map[string]struct {
		app    tallyApp
		memory backend.Size
		dir    string
	}{
		`state.memory = "1MiB" does not go with the aggregate "total 0"`: {tallies(new(inbox)), 1 << 20, ""},
		"takes no file":           {tallies(), 1 << 20, file},
		"state.memory is missing": {tallies(), 0, t.TempDir()},
	} {
		state := backend.Local(t.TempDir())
		state.Memory, state.CacheDir = c.memory, c.dir
		_, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, c.app)
		if _, typed := errors.AsType[*backend.ConfigError](err); !typed || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestLocalStoreIsReadWithoutCopies(t *testing.T) {
	t.Parallel()
	cfg, want := small(), map[string]int64{}
	cfg.State = backend.Local(t.TempDir())
	cfg.State.VnodeCapacity, cfg.State.Memory, cfg.State.CacheDir = 8, littleMemory, t.TempDir()
	for range 2 {
		in := valueOf(sheaf.Open(t.Context(), cfg, tallies()))(t)
		p := producer(t, in, "p")
		send(t, p, oneEach(want, 0, manyKeys)...)
		flush(t, p)
		wantTallies(t, "on a disk", live(t, in), want)
		if got, left := in.Status().Tables, valueOf(os.ReadDir(cfg.State.CacheDir))(t); got.Reads == 0 || got.StoreReads != 0 || len(left) != 0 {
			t.Errorf("got %+v, and the files %v", got, left)
		}
		closeAll(t, in)
	}
}

func TestFailingStoreRejectsNothingAndBlocksNoTurn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := tallies()
		app.TurnTimeout = time.Second
		x := s.filled(app).restart(app)
		x.addTo(0, 1)
		down := s.faults.Add(backendtest.Rule{Op: backendtest.Get, Key: "segment/*"})
		if got, _, err := x.Get(t.Context(), "k0"); got != 2 || err != nil {
			t.Fatalf("a key in memory: got %d, %v", got, err)
		}
		p := producer(t, x.tallyInstance, "p")
		valueOf(p.SendBatch(t.Context(), oneEach(x.want, 1, 100)))(t) // single events would wait for the store
		if err := problem(t, x.tallyInstance, "read a table"); !strings.Contains(err.Error(), "events of vnode") {
			t.Errorf("the problem is %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if got, _, err := x.Get(ctx, "k1"); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "read a table") {
			t.Errorf("a Get after its own Send: got %d, %v", got, err)
		}
		s.faults.Remove(down)
		flush(t, p)
		x.wantRight("after the outage")
		healthy(t, x.tallyInstance)
	})
}

func TestDamagedCopyIsFetchedAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x := s.filled(tallies())
		x.disk.Damage(50)
		x.addTo(0, 500)
		x.wantRight("with damaged copies")
		quiet(5 * time.Second)
		before := x.Status().Tables
		x.wantRight("with new copies")
		if now := x.Status().Tables; before.StoreReads == 0 || now.StoreReads != before.StoreReads || now.UncopiedBytes != 0 {
			t.Errorf("got %+v, and before the last scan %+v", now, before)
		}
	})
}

func TestDamagedTableInTheStoreIsNamed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x := s.filled(tallies())
		closeAll(t, x.tallyInstance)
		s.rewrite(lifecycle.RewriteOptions{})
		key := s.opened().Newest.Segments[0].Key()
		whole := valueOf(s.objects.Get(t.Context(), key, backend.Range{}))(t)
		damaged := slices.Clone(whole)
		damaged[100]++
		valueOf(0, s.objects.Put(t.Context(), key, damaged))(t)
		x = s.openTabled(tallies(), x.want)
		scan := x.Scan(t.Context())
		for range scan.All() {
			t.Fatal("the first vnode has given a key")
		}
		p := producer(t, x.tallyInstance, "p")
		send(t, p, oneEach(x.want, 0, 100)...)
		for _, err := range []error{scan.Err(), problem(t, x.tallyInstance, "read a table")} {
			if c, is := errors.AsType[*backend.CorruptError](err); !is || c.Object != key {
				t.Errorf("got %v, want a CorruptError for %s", err, key)
			}
		}
		valueOf(0, s.objects.Put(t.Context(), key, whole))(t)
		flush(t, p)
		x.wantRight("with the object from a backup")
	})
}

func TestLostStoreIsWrittenAgainFromCopies(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x := s.filled(tallies())
		for _, key := range s.keys("segment/") {
			valueOf(0, s.objects.Delete(t.Context(), key))(t)
		}
		x.addTo(0, 10)
		closeAll(t, x.tallyInstance)
		s.openTabled(tallies(), x.want).wantRight("after the loss")
	})
}

// KeyOf runs before the turn, to find the keys that are not in memory.
func TestPanicOfKeyOfBeforeTheTurnResetsNoState(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, dead, calls := tallies(), new(letters), map[string]int{}
		app.DeadLetter = dead.take
		x := s.filled(app)
		app.KeyOf = func(e event) string {
			if calls[e.Key]++; calls[e.Key] > 1 && e.Key == "k1" || calls[e.Key] == 2 { // the first call is the sender's
				panic("no key")
			}
			return e.Key
		}
		x = x.restart(app)
		p := producer(t, x.tallyInstance, "p")
		for _, k := range []string{"k1", "k2"} {
			send(t, p, event{Key: k, Add: 1})
			flush(t, p)
		}
		x.want["k2"]++
		if wantTallies(t, "after the panics", live(t, x.tallyInstance), x.want); !slices.Equal(dead.got(), []string{"p/1"}) {
			t.Errorf("rejected %v, want the first event", dead.got())
		}
	})
}

// unlucky is a codec that cannot read one value while a flag is set.
type unlucky struct {
	sheaf.Codec[int64]
	broken *atomic.Bool
}

func (c unlucky) Decode(src []byte, n *int64) error {
	if err := c.Codec.Decode(src, n); err != nil || *n != 13 || !c.broken.Load() {
		return err
	}
	panic("unlucky")
}

func TestStateThatCannotBeReadBackIsNeverLost(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, broken := tallies(), new(atomic.Bool)
		app.StateCodec = unlucky{sheaf.CBOR[int64](), broken}
		x := s.openTabled(app, map[string]int64{"k0": 13})
		send(t, producer(t, x.tallyInstance, "first"), event{Key: "k0", Add: 13})
		x.addTo(1, manyKeys)
		broken.Store(true)
		p := producer(t, x.tallyInstance, "p")
		send(t, p, oneEach(x.want, 0, 1)...)
		if err, typed := errors.AsType[*sheaf.DecodeError](problem(t, x.tallyInstance, "decode a state of a table")); !typed || !strings.Contains(err.Error(), "key k0") {
			t.Errorf("the problem is %v", err)
		}
		broken.Store(false)
		flush(t, p)
		x.wantRight("with the codec mended")
		broken.Store(true)
		send(t, p, event{Key: "new", Add: 13})
		send(t, p, oneEach(x.want, 1, 500)...) // so the capture is a flush
		if _, rejected := errors.AsType[*sheaf.StateError](p.Flush(t.Context())); !rejected {
			t.Error("a table has taken a state that cannot be read")
		}
	})
}
