//go:build slow

package systemtest_test

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// appendNewerRecord continues the ledger after a record, as a later release would.
func appendNewerRecord(t *testing.T, objects backend.Objects, after uint64) {
	t.Helper()
	record := binary.LittleEndian.AppendUint32([]byte("SHEAFREC"), layout.NewestFormat+1)
	sum := sha256.Sum256(record)
	if err := objects.Create(t.Context(), layout.Record(after+1), append(record, sum[:]...)); err != nil {
		t.Fatal(err)
	}
}

func wantOutdated(t *testing.T, in *tallyInstance) {
	t.Helper()
	select {
	case <-in.Done():
	case <-time.After(time.Minute):
		t.Fatalf("the member still runs, with the problems %v", in.Status().Problems)
	}
	e, is := errors.AsType[*backend.FormatError](in.Err())
	if !is || e.Version != layout.NewestFormat+1 {
		t.Errorf("the member has ended with %v, want a FormatError that names the newer format", in.Err())
	}
}

func TestMemberThatMeetsANewerFormatEnds(t *testing.T) {
	t.Run("the coordinator, at its next record", func(t *testing.T) {
		virtually(t, func(t *testing.T, c *virtualCluster) {
			in := c.newcomers("n0")[0]
			p := producer(t, in, "desk")
			quiet(65 * time.Second) // between two searches, of which one would find the record before the event
			appendNewerRecord(t, c.s.objects, in.Status().Record)
			send(t, p, event{Key: "a", Add: 1})
			wantOutdated(t, in)
		})
	})
	t.Run("a member that has lost the others", func(t *testing.T) {
		virtually(t, func(t *testing.T, c *virtualCluster) {
			all := c.newcomers("n0", "n1")
			quiet(time.Minute)
			appendNewerRecord(t, c.s.objects, all[0].Status().Record)
			c.net.Crash(addressOf("n0"))
			abort(all[0])
			wantOutdated(t, all[1])
		})
	})
}
