//go:build slow

package stores_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedParkedCommandsRunAfterTheRise continues a yard that v0.8.0 has held at level 7, and that no
// later release can write. The archive has the crashed store and a backup of it.
//
// The errand "relay" has sent the commands of [sendNewerFeatures]. The level was too low for these, so they wait
// in their entities. The errand "ask" has got that error as its answer. The gate is open.
func TestReleasedParkedCommandsRunAfterTheRise(t *testing.T) {
	t.Parallel()
	dir := releasetest.Copy(t, releasetest.Archive("v0.8.0", "held"))
	for _, from := range []origin{fromCrash, fromBackup} {
		from.resume(t, "memory", dir, continueHeldYard)
	}
}

func heldErrands() (relayed, asked errand) {
	return errand{"relay", entity.Asking("sender", relay{"newer features"}), "relayed"},
		errand{"ask", entity.Asking("asks", buyOne("bolt")), ""}
}

func continueHeldYard(t *testing.T, store string) {
	wantParkedByTheLevel(t, store)
	outside := newSupplier(t)
	f := openYard(t.Context(), t, inMemory.config(t, store), outside)

	// Nobody touches the entities with the steps, so their commands must run by themselves.
	pass(time.Minute)
	must(t, entity.Tell(t.Context(), f.in, "until", jot{"go"}))
	pass(time.Minute)
	want := map[string]string{
		"Bench/sender":             "relayed",
		"Bench/steps":              "fitted HINGE; behind in minute 10",
		"Bench/until":              "go in minute 11; mended",
		"Bench/undo":               "erected",
		"Bench/lender of the saga": "lent",
		"Bench/gate":               "opened in minute 0; entered",
	}
	wantSame(t, "the yard", f.states(), want)

	relayed, asked := heldErrands()
	if reply, err := f.ask(relayed); reply != relayed.reply || err != nil {
		t.Errorf("the repeated relay: got %q and the error %v, want %q", reply, err, relayed.reply)
	}
	const stored = "the level of the store is too low"
	if _, err := f.ask(asked); err == nil || !strings.Contains(err.Error(), stored) {
		t.Errorf("the repeated question: got %v, want its stored answer %q", err, stored)
	}
	wantSame(t, "the yard after the repeated questions", f.states(), want)
	outside.wantOpen()
	if len(outside.Delivered) != 1 {
		t.Errorf("the supplier has served %v, want only the hinge", outside.Delivered)
	}
	must(t, f.in.Close(t.Context()))
}

// wantParkedByTheLevel checks that a store has what the test is about.
func wantParkedByTheLevel(t *testing.T, store string) {
	t.Helper()
	if format := verifiedStore(t, store).Identity.Format; format != 7 {
		t.Fatalf("the store has format %d, want 7", format)
	}
	all := pendingIn(t, store)
	for _, key := range []string{"Bench/steps", "Bench/until", "Bench/undo"} {
		isParked := func(x *pending.Item) bool { return x.Key == key && strings.Contains(x.Fault, "level") }
		if !slices.ContainsFunc(all, isParked) {
			t.Fatalf("no command of %s waits for the level", key)
		}
	}
}
