package lifecycle

import (
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// If one host of an older record is collected, the copies of its others are cancelled, and the backup goes on.
func TestPointNamesNoHostWhoseCopyHasFailed(t *testing.T) {
	host := layout.Record(50)
	store := backendtest.Open(t, backend.Config{}).Objects()
	if err := store.Create(t.Context(), host, []byte("a record with segments")); err != nil {
		t.Fatal(err)
	}
	archive := backendtest.NewFaults(backendtest.Open(t, backend.Config{}).Objects(), 1)
	archive.Crash()

	b := &backup{from: Origin{Store: &Store{Objects: store}}, archive: archive, have: sizes{}, checked: sizes{}}
	if err := b.begin(&ledger.Record{Seq: 58, Epoch: 46}); err != nil {
		t.Fatal(err)
	}
	if err := b.copyHosts(t.Context(), sizes{host: 1}); err == nil {
		t.Fatal("the host was copied without an archive")
	}
	if len(b.point.Objects) > 0 {
		t.Errorf("the point names %v", b.point.Objects)
	}
}
