package member

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/connector"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/merger"
)

// A volume that is not mounted, or a mistyped path, looks like a first start. A sink that stores its
// position knows better, so the sinks are asked before the first record is written. A refusal thus leaves
// the place empty, for the next try and for a restore. The members of a cluster know better too: see
// internal/engine/cluster/one_store.go.

const (
	// askSinksTime is how long the start of a new store waits for the positions of its sinks.
	askSinksTime = time.Minute
	// slowSinkTime is the time after which the log names a sink for which the start waits.
	slowSinkTime = 2 * time.Second
)

// refuseLostStore returns an error if the store is empty, and a sink has the messages of another, or is silent.
func (m *member) refuseLostStore(ctx context.Context, log *zap.Logger, app *anyapp.App) error {
	var resumers []merger.Outlet
	for _, o := range app.Outputs {
		if o.Resume != nil {
			resumers = append(resumers, o)
		}
	}
	if len(resumers) == 0 {
		return nil
	}
	if isEmpty, err := hasNoLedger(ctx, m.objects); !isEmpty {
		return err
	}

	// Apps that share a database have a position each, by their names.
	ahead, err := findPosition(connector.WithApp(ctx, connector.App{Name: app.Name}), log, resumers)
	if err != nil {
		return fmt.Errorf("store %s is empty, and may not be new: %w", placeOf(m.store), err)
	}
	if ahead == nil {
		return nil
	}

	// At the first start of a cluster, the other members may have begun the store and fed the sink since.
	if isEmpty, err := hasNoLedger(ctx, m.objects); !isEmpty {
		return err
	}
	return fmt.Errorf("store %s: %w, so mount its disk, correct its path or URL, or restore it: %w",
		placeOf(m.store), backend.ErrEmpty, ahead)
}

// hasNoLedger returns false with an error.
func hasNoLedger(ctx context.Context, store backend.Objects) (bool, error) {
	isEmpty := true
	err := store.List(ctx, layout.Ledger, func(string, int64) bool {
		isEmpty = false
		return false
	})
	if err != nil {
		return false, fmt.Errorf("look for the store's records: %w", err)
	}
	return isEmpty, nil
}

// findPosition returns the error for the first sink that has a position; nil if none tells of one.
//
// A sink that fails stops no start, and its output makes the same check before it passes a message. One that
// is silent does, since its output would ask it while this question is still open.
func findPosition(ctx context.Context, log *zap.Logger, resumers []merger.Outlet) (ahead *api.PositionError, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askSinksTime)
	defer cancel()

	// A sink may ignore its context, so the wait for these goroutines ends with that. Each channel has room
	// for its answer.
	answers := make([]chan *api.PositionError, len(resumers))
	for i, o := range resumers {
		answers[i] = make(chan *api.PositionError, 1)
		go func() { answers[i] <- askSink(ctx, log, o) }()
	}
	for i, o := range resumers {
		select {
		case answer := <-answers[i]:
			ahead = cmp.Or(ahead, answer)
		case <-ctx.Done():
		}

		// A failure at the end of the context is silence too.
		if ctx.Err() != nil {
			const text = "the sink of output %q has not told its position: start again once it responds: %w"
			return nil, fmt.Errorf(text, o.Name, context.Cause(ctx))
		}
	}
	return ahead, nil
}

// askSink returns nil unless the sink tells of a position.
func askSink(ctx context.Context, log *zap.Logger, o merger.Outlet) *api.PositionError {
	log = log.With(zap.String("output", o.Name))
	warn := func() { log.Warn("the store is empty, so the start waits for the position of a sink") }
	defer time.AfterFunc(slowSinkTime, warn).Stop()

	stored, err := o.Resume(ctx)
	if err != nil {
		log.Info("a sink cannot tell whether the store is new", zap.Error(err))
		return nil
	}
	if stored == (merger.MessagePosition{}) {
		return nil
	}
	return &api.PositionError{Output: o.Name, Stored: stored, Reason: "its messages came from another store"}
}

// logBeginning says where a store begins, if its newest record shows that no program has run on it.
func (m *member) logBeginning(log *zap.Logger, newest *ledger.Record) {
	if newest.Term == 0 && newest.Epoch == 0 {
		log.Info("a new store begins", zap.String("place", placeOf(m.store)))
	}
}

// placeOf names a store for an operator, who may not know the working directory.
func placeOf(store *backend.Store) string {
	if dir, isLocal := store.Config().LocalDir(); isLocal {
		if whole, err := filepath.Abs(dir); err == nil {
			return whole
		}
	}
	return store.Opening().Place
}
