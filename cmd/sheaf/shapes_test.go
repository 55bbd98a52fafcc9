//go:build slow

package main_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// reshape gives the states a long shape with some field, as a deploy does. It returns the key of its object.
func reshape(ctx context.Context, t *testing.T, state, field string) string {
	t.Helper()
	shape := strings.Repeat("."+field+" int\n", 200) + ".Last int"
	must(t, lifecycle.InStore(ctx, backend.Local(state), lifecycle.Beside, func(s *lifecycle.Store) error {
		_, err := s.Ledger.Amend(ctx, lifecycle.NewWriter("test"), s.Newest, func(n, _ *ledger.Record) error {
			n.Identity.StateShape = shape
			return nil
		})
		return err
	}))
	return fmt.Sprintf("%s%x", layout.Shape, sha256.Sum256([]byte(shape)))
}

// pieceOf returns the file of a small object of the ledger in the backups.
func (b backedUp) pieceOf(t *testing.T, key string) string {
	t.Helper()
	pieces, err := filepath.Glob(filepath.Join(b.backups, "data", "*", key+".0"))
	if len(pieces) != 1 {
		t.Fatalf("got the pieces %q of %s, %v", pieces, key, err)
	}
	return pieces[0]
}

func TestHealCopiesTheNewestShapeAndThatOfAPin(t *testing.T) {
	t.Parallel()
	state := makeState(t, counter[string](), "ann")
	older := reshape(t.Context(), t, state, "Older")
	says(t, "pin --name before --state "+state)
	b := backUp(t, state)
	newest := reshape(t.Context(), t, state, "Newest")
	says(t, "backup --state "+state+" --to "+b.backups)

	for _, key := range []string{older, newest} {
		path := filepath.Join(state, key)
		whole := spoil(t, path, flipMiddle)
		call(t, "verify", "--state", state).want(t, 1, key, "sheaf heal --from")
		call(t, "heal", "--state", state).want(t, 1, key, "with --from")
		b.heal(t, "--dry-run").want(t, 0)

		// A damaged copy is not written.
		copied := spoil(t, b.pieceOf(t, key), func(data []byte) []byte { data[0]++; return data })
		b.heal(t).want(t, 1, key, "has it whole")
		wantBytes(t, path, flipMiddle(slices.Clone(whole)))
		spoil(t, b.pieceOf(t, key), func([]byte) []byte { return copied })

		b.heal(t).want(t, 0)
		wantBytes(t, path, whole)
		must(t, os.Remove(path))
		b.heal(t, "--object", key).want(t, 0)
		wantBytes(t, path, whole)
	}
	says(t, "verify --state "+state)
}

func TestBackupWritesADamagedShapeAgain(t *testing.T) {
	t.Parallel()
	state := makeState(t, counter[string](), "ann")
	key := reshape(t.Context(), t, state, "Field")
	b := backUp(t, state)
	for _, harm := range []func([]byte) []byte{flipMiddle, func(data []byte) []byte { return data[:len(data)/2] }} {
		whole := spoil(t, b.pieceOf(t, key), harm)
		says(t, "backup --state "+state+" --to "+b.backups)
		wantBytes(t, b.pieceOf(t, key), whole)
	}
}

func TestBackupRestoresIfAnotherReleaseHasCompressedItsShape(t *testing.T) {
	t.Parallel()
	state := makeState(t, counter[string](), "ann")
	key := reshape(t.Context(), t, state, "Field")
	b := backUp(t, state)

	// The same text in other bytes: the zstd frame is followed by an empty one that is to be skipped.
	spoil(t, b.pieceOf(t, key), func(object []byte) []byte {
		object = append(object[:len(object)-sha256.Size], 0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0)
		sum := sha256.Sum256(object)
		return append(object, sum[:]...)
	})
	says(t, "backup --state "+state+" --to "+b.backups)

	restored := filepath.Join(t.TempDir(), "restored")
	says(t, "restore --from "+b.backups+" --state "+restored)
	says(t, "verify --state "+restored)
}
