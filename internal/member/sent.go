package member

import (
	"context"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/engine/feed"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// attachSent offers to read the events that keys send.
func (m *member) attachSent(ctx context.Context, drafts *local.Drafts) error {
	sent := feed.Sent{Objects: m.messages, Await: m.AwaitRecord, Drafts: drafts}
	_, err := m.Attach(ctx, layout.Sent, m.app.Source(sent, nil))
	return err
}

func (m *member) Settle(ctx context.Context) error {
	if err := m.awaitQuiet(ctx); err != nil {
		return errkind.MarkMayCount(fmt.Errorf("settle: %w", err))
	}
	return m.TakeRejected()
}

func (m *member) awaitQuiet(ctx context.Context) error {
	if err := m.feeds.CatchUp(ctx, m.AwaitRecord, m.Flush); err != nil {
		return err
	}
	if err := m.Flush(ctx); err != nil {
		return err
	}
	// Another member may have told of the seal before this one has the record. Later records may be those of
	// a command, of which an idle instance does not learn.
	flushed, err := backoff.Retry(ctx, func(error) bool { return m.Err() != nil }, func() (*ledger.Record, error) {
		return m.Prove(ctx)
	})
	if err != nil {
		return err
	}
	rec, err := m.AwaitRecord(ctx, func(rec *ledger.Record) bool { return rec.Epoch >= flushed.Epoch && rec.Quiet() })
	if err != nil {
		return fmt.Errorf("%d events are in flight between keys: %w", rec.Sent.Count, err)
	}
	return nil
}

// deliverSent precedes the close of a store in memory, and gives the events in flight one more epoch. The caller of a
// transaction has its reply before the last drafts are released, and has no reason to settle.
func (m *member) deliverSent(ctx context.Context) {
	if m.lostSent() == nil {
		return
	}
	limited, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	last := m.newest().Epoch
	hasArrived := func(rec *ledger.Record) bool { return rec.Epoch > last || rec.Sent.Count == 0 }
	_, _ = m.AwaitRecord(limited, hasArrived) // Close reports what is still in flight
}

// lostSent returns an error if an instance that has ended takes events on their way along.
func (m *member) lostSent() error {
	if n := m.newest().Sent.Count; n > 0 && !m.hooked && m.inMemory() {
		const text = "close: %d events in flight between keys are lost with the store in memory: " +
			"call Settle before Close"
		return fmt.Errorf(text, n)
	}
	return nil
}
