//go:build slow

package stores_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedLargeRecordsContinue covers a record that carries a segment of over 256 KiB, as on a bucket,
// and its continuous backup.
func TestReleasedLargeRecordsContinue(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name:  "large",
		Since: "v0.8.0",
		Write: func(t *testing.T, dir string) {
			synctest.Test(t, func(t *testing.T) { writeScans(t, dir) })
		},
		Continue: func(t *testing.T, dir, _ string) {
			fromCrash.resume(t, "bucket", dir, continueScans)
			fromBackup.resume(t, "bucket", dir, continueScans)
		},
	}.Run(t)
}

// scanner is the state of a key. An event is a key, which gets a page.
type scanner struct {
	Pages int
	Last  []byte
}

const scanners = 200

// noise returns the page that all scanners have. Each vnode compresses its own states, so the segment has
// the page once for each vnode, and the archive has it only once.
func noise() []byte {
	page := make([]byte, 8<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(page) // it never fails
	return page
}

func openScans(ctx context.Context, t *testing.T, c sheaf.Config) *sheaf.Instance[string, string, scanner] {
	c.State.VnodeCapacity = 64
	c.Retain = 2
	page := noise()
	app := sheaf.App[string, string, scanner]{
		Name:  "scans",
		KeyOf: func(key string) string { return key },
		Update: func(_ *sheaf.Turn, s *scanner, _ string) error {
			s.Pages++
			s.Last = page
			return nil
		},
	}
	in, err := sheaf.Open(storehook.WithRoom(ctx, layout.MaxCarriedLarge), c, app)
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

// scanAll gives each scanner its page with a number, which counts from 1.
func scanAll(t *testing.T, in *sheaf.Instance[string, string, scanner], number uint64) {
	var keys []string
	for n := range scanners {
		keys = append(keys, fmt.Sprint("scanner ", n))
	}
	feeder, err := in.Resumable(t.Context(), "feeder")
	must(t, err)
	must(t, feeder.SendBatch(t.Context(), 1+(number-1)*scanners, keys))
	must(t, feeder.Close(t.Context()))
	must(t, in.Flush(t.Context()))
}

func writeScans(t *testing.T, dir string) {
	c := sheaf.Config{State: backend.Local(filepath.Join(dir, "store"))}
	c.State.Backup = filepath.Join(dir, "backups")
	in := openScans(t.Context(), t, c)
	scanAll(t, in, 1)
	passUntil(restart / 10)
	releasetest.Crash(in)

	isLarge := func(s ledger.SegmentRef) bool { return s.Host != 0 && s.Size > layout.MaxCarried }
	for _, from := range []origin{fromCrash, fromBackup} {
		if rec := verifiedStore(t, from.copy(t, dir)); !slices.ContainsFunc(rec.Segments, isLarge) {
			t.Fatalf("from the %s: no record carries a large segment: %+v", from, rec.Segments)
		}
	}
}

func continueScans(t *testing.T, store string) {
	in := openScans(t.Context(), t, sheaf.Config{State: backend.Local(store)})
	wantScans(t, in, 1)
	scanAll(t, in, 1) // it counts already
	scanAll(t, in, 2)
	wantScans(t, in, 2)
	must(t, in.Close(t.Context()))
}

func wantScans(t *testing.T, in *sheaf.Instance[string, string, scanner], pages int) {
	t.Helper()
	states := scanned(t, in)
	if len(states) != scanners {
		t.Errorf("got %d scanners, want %d", len(states), scanners)
	}
	page := noise()
	for key, s := range states {
		if s.Pages != pages || !slices.Equal(s.Last, page) {
			t.Fatalf("%s has %d pages, and %d bytes of the last, want %d and the noise", key, s.Pages, len(s.Last), pages)
		}
	}
}
