//go:build slow

package stores_test

import (
	"context"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/internal/testkit/worktest"
)

// TestReleasedReviewContinues covers a yard that has crashed in the middle of a review. Only then is a
// command in the place Passing.
func TestReleasedReviewContinues(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name:  "review",
		Since: "v0.8.0",
		Write: func(t *testing.T, dir string) {
			synctest.Test(t, func(t *testing.T) { writeReview(t, dir) })
		},
		Continue: func(t *testing.T, dir, _ string) {
			fromCrash.resume(t, "memory", dir, continueReview)
			fromBackup.resume(t, "memory", dir, continueReview)
		},
	}.Run(t)
}

// crashingInReview crashes after the first record that has a passing command.
type crashingInReview struct{ crashing }

func (c crashingInReview) Create(ctx context.Context, key string, data []byte) error {
	if err := c.crashing.Create(ctx, key, data); err != nil {
		return err
	}
	_, newest, err := ledger.OpenReader(ctx, c.Objects)
	if err != nil {
		return nil //nolint:nilerr // the store has no record yet
	}
	scanner := scan.Scanner{Objects: c.Objects}
	return scanner.Scan(ctx, newest, func(x *pending.Item) error {
		if worktest.CaseOf(&x.Stored) == "passing" {
			c.crashed.Store(true)
		}
		return nil
	})
}

func writeReview(t *testing.T, dir string) {
	var crashed atomic.Bool
	ctx := storehook.With(t.Context(), func(o backend.Objects) backend.Objects {
		return crashingInReview{crashing{o, &crashed}}
	})
	f := openYard(ctx, t, inMemory.config(t, filepath.Join(dir, "store")), newSupplier(t))
	f.begin([]errand{{"crawlers", entity.Asking("herder", relay{"crawlers"}), "relayed"}})
	pass(5 * time.Second)
	f.begin([]errand{{"review", entity.Asking("herder", relay{"review"}), "relayed"}})
	pass(5 * time.Second)
	releasetest.Crash(f.in)
	backUp(t, dir)

	if all := pendingIn(t, fromCrash.copy(t, dir)); !hasItemIn(all, "passing") || !hasItemIn(all, "resting") {
		t.Fatalf("none of %d items passes, or none rests", len(all))
	}
}

func continueReview(t *testing.T, store string) {
	f := openYard(t.Context(), t, inMemory.config(t, store), newSupplier(t))
	pass(20 * time.Second)
	must(t, entity.Tell(t.Context(), f.in, "reviews", jot{"end"}))
	pass(20 * time.Second)
	crawled := strings.Repeat("; crawled", crawlers)
	wantSame(t, "the yard", f.states(), map[string]string{
		"Bench/herder":  "relayed; relayed",
		"Bench/reviews": "go in minute 0" + crawled + "; glanced; queued in minute 10; end in minute 10" + crawled,
	})
	must(t, f.in.Close(t.Context()))
	if all := pendingIn(t, store); len(all) > 0 {
		t.Errorf("%d items are still pending", len(all))
	}
}
