package sheaf

import (
	"bytes"
	"context"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// longestTrial is how long the method of a command may take when a release is judged.
const longestTrial = 10 * time.Second

// judgeHolders runs each command that waits for steps, without effects, and returns an error if the
// program cannot follow one, or would misread the reply of a later part. The last argument says whether
// the program is about to run.
func (a *description) judgeHolders(ctx context.Context, store deploy.Store, p backend.Program, opens bool) error {
	rec := store.Record
	if a.extension == nil || !steer.Of(rec).Holds {
		return nil
	}
	common := inside.Trial{
		Version: a.Version, Errors: a.Errors, Opens: opens, Admitted: rec.StateVersion >= a.Version,
		From: rec.StateVersion, Keeps: protocol.KeepsStates(rec, p),
	}

	return store.Show(ctx, deploy.Judge{OnlyWaking: true, State: func(key, value []byte) error {
		if !bytes.Contains(value, []byte("Busy")) && !bytes.Contains(value, []byte(pending.Waiter)) {
			return nil // most have only timers or calls
		}
		trial := common
		trial.Key = string(key)
		for _, o := range steer.Of(rec).Orders {
			if o.Key == trial.Key && o.Verb == "" {
				trial.Ordered = append(trial.Ordered, o.Item)
			}
		}
		try := func(state []byte) error { return a.typed.tryHolder(&trial, state) }
		return deploy.Within(longestTrial, "the command that holds it", value, try)
	}})
}
