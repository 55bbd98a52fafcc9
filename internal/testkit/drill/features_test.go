package drill_test

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// feature is a part of the product that takes part in the drill. Each function may be nil.
type feature struct {
	// begin runs before the upgrade, and waits until the feature has work in flight.
	begin func(*cluster)
	// check fails unless the states are those of a plain loop over the events of the log.
	check func(got drill.States, events int64) error
	// compare follows once all checks pass in the next release. It has the answers, calls and messages.
	compare func(c *cluster, got drill.States, events int64)
}

func features() []feature {
	return []feature{
		{check: checkAccounts, compare: (*cluster).compareEntities},
		{begin: (*cluster).awaitLargeRecord, compare: (*cluster).compareStream},
		{check: checkSagas, compare: (*cluster).compareSagas},
		{check: checkClock, compare: (*cluster).compareClock},
		{check: checkJobsAndNaps, compare: (*cluster).compareJobs},
		{check: checkRooms, compare: (*cluster).compareBookings},
		{begin: (*cluster).awaitPages, check: checkDesksAndParcels, compare: (*cluster).compareDesks},
		{begin: (*cluster).beginErasing, compare: (*cluster).finishErasing},
		{begin: (*cluster).awaitBackup, compare: (*cluster).compareBackup},
	}
}

// beginWork waits until the old release has work of every kind in flight.
func (c *cluster) beginWork() {
	c.awaitLastingCalls(drill.Old)
	for _, f := range features() {
		if f.begin != nil {
			f.begin(c)
		}
	}
}

// finishWork waits until the states are right for a log that has ended.
func (c *cluster) finishWork(events int64) drill.States {
	c.approveSagas(events)
	return c.awaitStates("n0", func(got drill.States) error {
		var faults []error
		for _, f := range features() {
			if f.check != nil {
				faults = append(faults, f.check(got, events))
			}
		}
		return errors.Join(faults...)
	})
}

// compare ends the load and the log, and compares each feature with its plain loop.
func (c *cluster) compare(events int64) {
	c.endLog(events)
	c.load.finish()
	got := c.finishWork(events)
	for _, f := range features() {
		if f.compare != nil {
			f.compare(c, got, events)
		}
	}
}
