package member

import (
	"context"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// A member of an earlier version of the app may be the first of a rollout that takes a release back. Once it has
// joined, commands take its steps; see entity.Turn.BeganSince. But those that have already taken the steps of the later
// version would hold their entities after the switch. A rollout replaces
// the next member only when this one is ready, so Open gives these commands the time to end.
//
// Nothing is lost if the wait is cut short, so no error of it fails the start.

const (
	// longestReturn bounds the wait, since the commands may hang for the very reason that the release is taken back.
	longestReturn = 30 * time.Second
	// returnPoll is the pause before each look. It lets a command be committed that began while this member joined.
	returnPoll = time.Second
)

// awaitLaterCommands waits while a later version than a given one owns the vnodes, and runs commands of its own.
func (m *member) awaitLaterCommands(ctx context.Context, log *zap.Logger, version int) {
	if !mayRunLaterCommands(m.newest(), version) {
		return
	}
	limit := longestReturn
	if deadline, has := ctx.Deadline(); has {
		limit = min(limit, time.Until(deadline)/2) // the caller has more to do
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var left int64
	for {
		select {
		case <-time.After(returnPoll):
		case <-ctx.Done():
			log.Warn("commands of a later version of the app may still run: if this version takes over before they "+
				"end, they hold their entities until the later one is deployed again", zap.Int64("commands", left))
			return
		}

		// The collector may have deleted a file of the record, so the next look tries the next record.
		if count, err := m.countLaterCommands(ctx, version); err == nil {
			if left = count; left == 0 {
				return
			}
		}
	}
}

func mayRunLaterCommands(rec *ledger.Record, version int) bool {
	return rec.Identity.AppVersion > version && rec.Steering.Holds
}

// countLaterCommands counts the holders that need a later version than a given one, and are not stuck.
func (m *member) countLaterCommands(ctx context.Context, version int) (int64, error) {
	rec := m.newest()
	if !mayRunLaterCommands(rec, version) {
		return 0, nil
	}
	var count atomic.Int64
	judge := deploy.Judge{OnlyWaking: true, State: func(key, value []byte) error {
		pending, _ := scan.PendingIn(string(key), value) // nothing, if the program has a codec of its own
		holder := work.Of(pending).Holder()
		if holder != nil && !holder.HasFault() && holder.Wait().Versions.Needed > version {
			count.Add(1)
		}
		return nil
	}}
	err := deploy.Store{Objects: m.objects, Record: rec}.Show(ctx, judge)
	return count.Load(), err
}
