//go:build slow

package main_test

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/monitor"
)

// backedUp is a store, and the objects of its backup.
type backedUp struct {
	state, backups string
	objects        []string
}

// backUp makes a backup of a store.
func backUp(t *testing.T, state string) backedUp {
	t.Helper()
	b := backedUp{state: state, backups: filepath.Join(t.TempDir(), "backups")}
	call(t, "backup", "--state", state, "--to", b.backups).want(t, 0)
	err := lifecycle.InPlace(t.Context(), backend.Local(b.backups), lifecycle.Reading, func(o backend.Objects) error {
		points, err := lifecycle.Points(t.Context(), o)
		for key := range points[0].Objects {
			b.objects = append(b.objects, key)
		}
		return err
	})
	if err != nil || len(b.objects) == 0 {
		t.Fatalf("got the objects %q, %v", b.objects, err)
	}
	return b
}

func (b backedUp) heal(t *testing.T, flags ...string) answer {
	t.Helper()
	return call(t, append([]string{"heal", "--state", b.state, "--from", b.backups}, flags...)...)
}

// spoil changes a file, and returns what it held.
func spoil(t *testing.T, path string, change func([]byte) []byte) []byte {
	t.Helper()
	whole, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, change(bytes.Clone(whole)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return whole
}

func flipMiddle(data []byte) []byte {
	data[len(data)/2] ^= 1
	return data
}

func wantBytes(t *testing.T, path string, want []byte) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s: got %d other bytes, %v, want its %d", path, len(got), err, len(want))
	}
}

// Each object of a backup is damaged at once: segments of their own, records that carry one, and
// records whose damage hides those before them.
func TestHealMakesEveryObjectOfABackupWhole(t *testing.T) {
	t.Parallel()
	stores := map[string]string{
		"apart":   makeStateIn(storehook.WithSegmentsApart(t.Context()), t, counter[string](), "a", "b", "c"),
		"carried": makeState(t, counter[string](), "a", "b", "c"),
	}
	harms := map[string]func([]byte) []byte{
		"a bit": flipMiddle,
		"half":  func(data []byte) []byte { return data[:len(data)/2] },
	}
	for layout, state := range stores {
		b := backUp(t, state)
		for harm, change := range harms {
			whole := map[string][]byte{}
			for _, key := range b.objects {
				path := filepath.Join(state, key)
				whole[path] = spoil(t, path, change)
			}
			call(t, "verify", "--state", state).want(t, 1, "sheaf heal --from")
			if out := b.heal(t, "--dry-run").want(t, 0).out; !strings.HasPrefix(out, "would heal ") {
				t.Errorf("%s, %s: the dry run prints %q", layout, harm, out)
			}
			call(t, "verify", "--state", state).want(t, 1)
			b.heal(t).want(t, 0)
			for path, want := range whole {
				wantBytes(t, path, want)
			}
		}
		if out := b.heal(t).want(t, 0).out; out != "nothing is damaged\n" {
			t.Errorf("%s: a second run prints %q", layout, out)
		}
	}
}

func TestHealWritesNoCopyThatIsDamagedOrAnother(t *testing.T) {
	t.Parallel()
	apart := storehook.WithSegmentsApart(t.Context())
	b := backUp(t, makeStateIn(apart, t, counter[string](), "a"))
	other := backUp(t, makeState(t, counter[string](), "x", "y", "z", "x", "y", "z"))
	for _, key := range b.objects {
		path := filepath.Join(b.state, key)
		whole := spoil(t, path, flipMiddle)
		damaged := flipMiddle(bytes.Clone(whole))

		// The other store has records of the same numbers.
		backedUp{state: b.state, backups: other.backups}.heal(t).want(t, 1, key, "has it whole")
		wantBytes(t, path, damaged)

		pieces, _ := filepath.Glob(filepath.Join(b.backups, "data", "*", "*", filepath.Base(key)+".0"))
		if len(pieces) == 0 {
			pieces, _ = filepath.Glob(filepath.Join(b.backups, "data", "*", key+".0"))
		}
		spoil(t, pieces[0], func(data []byte) []byte { return flipMiddle(data[:len(data)-9])[:len(data)] })
		b.heal(t).want(t, 1, key, "has it whole")
		wantBytes(t, path, damaged)

		spoil(t, pieces[0], func([]byte) []byte { return whole })
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		b.heal(t, "--object", key).want(t, 0)
		wantBytes(t, path, whole)
	}
	b.heal(t, "--object", "segment/none").want(t, 1, `needs no object "segment/none"`)
	backedUp{state: b.state, backups: t.TempDir()}.heal(t).want(t, 1, "no such backup")
}

// A command for a key in a damaged table waits. The status prints the command that heals the table,
// and the program then goes on, with what it had sealed after the backup.
func TestStatusNamesTheWayOutOfADamagedTable(t *testing.T) {
	t.Parallel()
	state := filepath.Join(t.TempDir(), "state")
	cfg := sheaf.Config{State: backend.Local(state)}
	cfg.State.VnodeCapacity, cfg.State.Memory, cfg.State.CacheDir = 1, 1<<20, t.TempDir()
	keys := make([]string, 8000)
	for i := range keys {
		keys[i] = fmt.Sprintf("key %d.%0300d", i, 0)
	}
	must(t, openCounter(t, cfg, keys...).Close(t.Context()))
	b := backUp(t, state)
	must(t, openCounter(t, cfg, "after the backup").Close(t.Context()))
	for _, key := range b.objects {
		spoil(t, filepath.Join(state, key), func(data []byte) []byte {
			return bytes.Replace(data, []byte("4077."), []byte("4077,"), 1)
		})
	}

	in := openCounter(t, cfg, keys[4077])
	page := httptest.NewServer(monitor.Handler(in, monitor.Options{}))
	defer page.Close()
	var object string
	for found := false; !found; <-time.After(50 * time.Millisecond) {
		status := call(t, "status", page.URL+"/").out
		_, object, found = strings.Cut(status, "sheaf heal --state STORE --from BACKUPS --object ")
		if strings.Contains(status, "corrupt") && !found || time.Since(in.Timeline()[0].At) > time.Minute {
			t.Fatalf("got the status\n%s\nwant advice to heal", status)
		}
	}
	b.heal(t, "--object", strings.Fields(object)[0]).want(t, 0)
	must(t, in.Flush(t.Context()))
	for key, want := range map[string]int64{keys[4077]: 2, "after the backup": 1} {
		if got, _, err := in.Get(t.Context(), key); got != want || err != nil {
			t.Errorf("%.20s: got %d, %v, want %d", key, got, err, want)
		}
	}
	must(t, in.Close(t.Context()))
}

// openCounter opens a counter, and sends it some keys.
func openCounter(t *testing.T, cfg sheaf.Config, keys ...string) *sheaf.Instance[string, string, int64] {
	t.Helper()
	in, err := sheaf.Open(t.Context(), cfg, counter[string]())
	must(t, err)
	p, err := in.Producer(t.Context(), "test")
	must(t, err)
	for _, key := range keys {
		_, err := p.Send(t.Context(), key)
		must(t, err)
	}
	return in
}

func TestHealWritesACorruptFloorAgainWithoutABackup(t *testing.T) {
	t.Parallel()
	state := makeState(t, counter[string](), "a", "b", "c", "d")
	call(t, "gc", "--state", state, "--retain", "2").want(t, 0)
	path := filepath.Join(state, "ledger", "floor", "1")
	whole := spoil(t, path, flipMiddle)
	call(t, "verify", "--state", state).want(t, 1, "ledger/floor/1", "sheaf heal")
	call(t, "heal", "--state", state, "--dry-run").want(t, 0)
	call(t, "verify", "--state", state).want(t, 1)
	call(t, "heal", "--state", state).want(t, 0)
	wantBytes(t, path, whole)
	call(t, "verify", "--state", state).want(t, 0)
}

// Following the advice keeps all that can be kept.
func TestHealWithoutACopySaysWhichEpochsAreWhole(t *testing.T) {
	t.Parallel()
	state := makeStateIn(storehook.WithSegmentsApart(t.Context()), t, counter[string](), "a", "b", "c")
	records, _ := filepath.Glob(filepath.Join(state, "ledger", "0*"))
	segments, _ := filepath.Glob(filepath.Join(state, "segment", "*", "*"))
	undo := func(path string, whole []byte) { spoil(t, path, func([]byte) []byte { return whole }) }

	whole := spoil(t, records[1], flipMiddle)
	call(t, "heal", "--state", state).want(t, 1, "The newest state is whole")
	undo(records[1], whole)

	newest := records[len(records)-1]
	whole = spoil(t, newest, flipMiddle)
	call(t, "heal", "--state", state).want(t, 1, "move ledger/"+filepath.Base(newest)+" out of the store", "sheaf adopt")
	undo(newest, whole)

	spoil(t, segments[len(segments)-1], flipMiddle)
	notes := call(t, "heal", "--state", state).want(t, 1, "keep it running", "sheaf rollback --epoch ").notes
	_, epoch, _ := strings.Cut(notes, "sheaf rollback --epoch ")
	call(t, "rollback", "--state", state, "--epoch", strings.Split(epoch, ",")[0]).want(t, 0)
	if out := call(t, "export", "--state", state).want(t, 0).out; strings.Count(out, "\n") != 2 {
		t.Errorf("after the rollback: got\n%swant the keys a and b", out)
	}
	call(t, "heal", "--state", state).want(t, 1, "with --from", `The savepoints ["before-rollback-`, "sheaf unpin")
}
