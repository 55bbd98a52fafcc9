package admission

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// longestTrial is how long the method of a command may take when a release is judged.
const longestTrial = 10 * time.Second

// judgeHolders runs each command that waits for steps, without effects, and returns an error if the
// program cannot follow one, or would misread the reply of a later part. The last argument says whether
// the program is about to run.
func (a judge) judgeHolders(
	ctx context.Context, store deploy.Store, p ledger.Program, opens bool,
) (*inside.Findings, error) {
	rec, found := store.Record, new(inside.Findings)
	if a.Extension == nil || !rec.Steering.Holds {
		return found, nil
	}
	common := inside.Trial{
		Version: a.Version, Errors: a.Errors, Opens: opens, Admitted: rec.StateVersion >= a.Version,
		From: rec.StateVersion, Keeps: protocol.KeepsStates(rec, p), Found: found,
	}

	try := func(key string, state []byte) error {
		trial := common
		trial.Key = key
		for _, o := range rec.Steering.Orders {
			if o.Key == trial.Key && o.Verb == "" {
				trial.Ordered = append(trial.Ordered, o.Item)
			}
		}
		run := func(state []byte) error { return a.Typed.TryHolder(&trial, state) }
		return deploy.Within(longestTrial, "the command that holds it", state, run)
	}

	var hasRows atomic.Bool // some waiters are rows
	err := store.Show(ctx, deploy.Judge{OnlyWaking: true, State: func(key, value []byte) error {
		p, err := scan.PendingIn(string(key), value)
		w := work.Of(p)
		if err == nil && !w.IsBusy() && !w.HasWaiters() { // only the program can read the states of its own codec
			return nil // most have only timers or calls
		}
		if w.Rows(work.Resting) > 0 {
			hasRows.Store(true)
		}
		return try(string(key), value)
	}})

	if err != nil || !hasRows.Load() {
		return found, err
	}

	// A page has no wake-up, so this reads all keys.
	return found, store.Show(ctx, deploy.Judge{State: func(key, value []byte) error {
		if !rows.IsPage(key) {
			return nil
		}
		return try(string(rows.Owner(key)), value)
	}})
}

// noteFindings adds to a verdict what judgeHolders has found on the states of a version.
func noteFindings(v *Verdict, found *inside.Findings, stored int) {
	if n := found.Stranded.Load(); n > 0 {
		const text = "%d commands need version %d: any that has not ended when this release takes over " +
			"waits until that version runs again"
		v.Warnings = append(v.Warnings, fmt.Sprintf(text, n, stored))
	}
	if n := found.OldParts.Load(); n > 0 {
		const text = "that this release keeps each `if t.BeganSince` for the %d commands which began before " +
			"version %d, and wait in a later part"
		v.Unchecked = append(v.Unchecked, fmt.Sprintf(text, n, stored))
	}
}
