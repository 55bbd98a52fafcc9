//go:build slow

package stores_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/record/steer"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// awaitBackup lets the continuous backup get all that the program has done.
func (f foreman) awaitBackup() {
	must(f.t, f.in.Flush(f.t.Context()))
	synctest.Sleep(3 * time.Second)

	// The retry of a stuck command may have made another record just now.
	status := f.in.Status().Backup
	for end := time.Now().Add(3 * time.Second); status.Age > 0 && time.Now().Before(end); {
		synctest.Sleep(70 * time.Millisecond)
		status = f.in.Status().Backup
	}
	if status.Age > 0 || status.Number == 0 {
		f.t.Fatalf("the backup is behind: %+v", status)
	}
}

// copyOfLocation returns a new folder with the continuous backup that a script has left in dir.
func copyOfLocation(t *testing.T, dir string) string {
	location := t.TempDir()
	must(t, os.CopyFS(location, os.DirFS(filepath.Join(dir, "backups"))))
	return location
}

// openRecordedDepot opens the depot with the supplier as it was at the crash.
func openRecordedDepot(t *testing.T, dir string, c sheaf.Config) (foreman, *supplier) {
	outside := loadSupplier(t, dir)
	outside.wantOpen("bolt", "express", "gear", "key", "letter", "memo")
	return openDepot(t.Context(), t, c, outside), outside
}

// continueCrashedDepot goes on with the store, which adds to its backup.
func continueCrashedDepot(t *testing.T, dir string, s setting) {
	c := s.config(t, fromCrash.copy(t, dir))
	c.State.Backup = copyOfLocation(t, dir)
	f, outside := openRecordedDepot(t, dir, c)
	f.finishDepot(dir, outside)
	verifiedStore(t, c.State.Path)
	wantContinuedBackup(t, dir, c.State.Backup)
}

// continueLostDepot starts on an empty disk. That restores the backup, and then adds to it.
func continueLostDepot(t *testing.T, dir string, written setting) {
	unseen, _ := observer.New(zap.WarnLevel) // without a log, the restore would be printed
	c := inMemory.config(t, t.TempDir())
	c.Log = zap.New(unseen)
	c.State.Backup = copyOfLocation(t, dir)
	c.State.RestoreIfEmpty = true
	f, outside := openRecordedDepot(t, dir, c)

	// The backup has neither the journal, nor the order from after the crash.
	if written == onDisk {
		f.begin(lastDepotErrands())
	}
	orderHolder(t, c.State, "ordered off", steer.Abort, "the lease is over")

	f.finishDepot(dir, outside)
	verifiedStore(t, c.State.Path)
	wantContinuedBackup(t, dir, c.State.Backup)
}

// wantContinuedBackup checks that a location has the end of the depot, and refuses the store as it was
// at the crash.
func wantContinuedBackup(t *testing.T, dir, location string) {
	store := t.TempDir()
	_, err := sheaf.Restore(t.Context(), backend.Local(location), backend.Local(store), 0)
	must(t, err)
	verifiedStore(t, store)
	f := openDepot(t.Context(), t, inMemory.config(t, store), newSupplier(t))
	f.wantDepot("the depot from the continued backup", dir)

	older := inMemory.config(t, fromCrash.copy(t, dir))
	older.State.Backup = location
	in, err := sheaf.Open(t.Context(), older, depotApp(newSupplier(t)))
	if err == nil {
		defer in.Close(t.Context())
	}
	if !errors.Is(err, sheaf.ErrOccupied) {
		t.Errorf("an older copy of the store: got %v, want %v", err, sheaf.ErrOccupied)
	}
}

// restoreEarlyDepot restores the backup of the time between the two processes.
func restoreEarlyDepot(t *testing.T, dir string) {
	store := t.TempDir()
	between := time.Now().Add(secondStart - sinceBegin())
	_, err := sheaf.RestoreAt(t.Context(), backend.Local(copyOfLocation(t, dir)), backend.Local(store), between)
	must(t, err)
	verifiedStore(t, store)

	f := openDepot(t.Context(), t, inMemory.config(t, store), newSupplier(t))
	benches := map[string]string{"Bench/hall": "", "Bench/shed": "", "Bench/scrapped": ""}
	wantSame(t, "the early depot", f.states(), benches)
	f.wantCrates("hall", numbersUpTo(earlyCrates))
	f.wantCrates("scrapped", numbersUpTo(100))
}
