package actors

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
)

// collector deletes old objects of the store while this instance is the coordinator.
type collector struct {
	process     *process
	newest      *newestRecord
	coordinator *coordinatorLink
	meters      *meters
	ledger      *backend.Ledger // nil for a client
	recordAt    chan struct{}   // holds a token after a record
}

func newCollector(p *process, newest *newestRecord, coordinator *coordinatorLink, meters *meters, ledger *backend.Ledger) *collector {
	return &collector{process: p, newest: newest, coordinator: coordinator, meters: meters, ledger: ledger, recordAt: make(chan struct{}, 1)}
}

// collectLoop runs the collector after every record while this instance is the coordinator. Once the floor rises, the
// collector deletes the objects that no kept record names. A failed pass is repeated, since the floor cannot rise again until
// the new one is stored.
func (c *collector) collectLoop() {
	passes, retry := backend.NewCollector(c.ledger, backend.CollectorConfig{}), backoff.ForIO()
	checked, again := time.Time{}, (<-chan time.Time)(nil)
	for {
		select {
		case <-c.process.ctx.Done():
			return
		case <-c.recordAt:
		case <-again:
		}
		if !c.coordinator.leads() {
			checked = time.Time{}
			continue
		}
		rec := c.newest.Load().rec
		report, err := passes.Run(c.process.ctx, rec)
		c.meters.pass(report)
		if c.ledger.FloorStored(rec.Floor.K) { // also if the store has lost what is to be read for a collection
			c.coordinator.tellLocal(floorStored{rec.Floor.K})
		}
		if again != nil || time.Since(checked) >= checkEvery {
			checked, again = time.Now(), nil
			if !c.checkStore(c.process.ctx) {
				again = time.After(checkAgain)
			}
		}
		switch {
		case errors.Is(err, context.Canceled):
			return
		case err != nil:
			c.process.problems.failed(doCollect, err)
			if retry.Wait(c.process.ctx) != nil {
				return
			}
			signal(c.recordAt)
		default:
			c.process.problems.fine(doCollect)
			retry.Reset()
			if report.Left > 0 {
				signal(c.recordAt)
			}
		}
	}
}

const doCollect = "collect"

// The coordinator looks whether the store still has what the newest record needs: at the first record of its term, and then
// every checkEvery while records are created. After a failure it looks after each record, and every checkAgain.
const (
	checkEvery = time.Minute
	checkAgain = 10 * time.Second
)

// checkStore reports whether the store has what the newest record needs. If it has lost something, the coordinator seals an
// epoch with the whole state. If another store is there now, the coordinator stops.
func (c *collector) checkStore(ctx context.Context) bool {
	err := c.ledger.CheckWhole(ctx, c.newest.Load().rec)
	if ctx.Err() != nil {
		return false
	}
	_, lost := errors.AsType[*backend.LossError](err)
	if _, replaced := errors.AsType[*backend.ReplacedError](err); err == nil || lost || replaced {
		c.coordinator.tellLocal(storeChecked{err})
	}
	if err != nil {
		c.process.problems.failed(keepStore, err)
		return false
	}
	c.process.problems.fine(keepStore)
	return true
}

const keepStore = "keep the state in the store"

// makeWhole returns once the store has everything that the newest record needs, or if another instance coordinates.
func (c *collector) makeWhole(ctx context.Context) error {
	for c.coordinator.leads() && !c.checkStore(ctx) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.process.ctx.Done():
			return c.process.Err()
		case <-time.After(wholeAgain):
		}
	}
	return nil
}

// wholeAgain is the time between two looks of an instance that closes.
const wholeAgain = 200 * time.Millisecond
