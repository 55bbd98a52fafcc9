package stores_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestRecordHeldYard writes the archive of [TestReleasedParkedCommandsRunAfterTheRise].
func TestRecordHeldYard(t *testing.T) {
	if os.Getenv("SHEAF_RECORD_RELEASE") == "" {
		t.Skip("SHEAF_RECORD_RELEASE is not set")
	}
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := inMemory.config(t, filepath.Join(dir, "store"))
		c.State.Level = 7
		f := openYard(t.Context(), t, c, newSupplier(t))
		must(t, entity.Tell(t.Context(), f.in, "gate", jot{"opened"}))
		relayed, asked := heldErrands()
		f.begin([]errand{relayed})
		if _, err := f.ask(asked); !errors.Is(err, sheaf.ErrLevel) {
			t.Fatalf("got %v, want %v", err, sheaf.ErrLevel)
		}
		passUntil(time.Minute)
		must(t, f.in.Flush(t.Context()))
		releasetest.Crash(f.in)
		backUp(t, dir)
		wantParkedByTheLevel(t, fromCrash.copy(t, dir))
	})
	releasetest.Record(t, "held", dir)
}
