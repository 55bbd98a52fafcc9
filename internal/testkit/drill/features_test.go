package drill_test

// feature is a part of the product that takes part in the drill. Each function may be nil.
type feature struct {
	// held runs while all members are of the next release, at the old level. The old release returns
	// afterwards. Whatever needs the next level must be refused here.
	held func(*cluster)
	// finalized runs once the level has risen. Members are killed afterwards.
	finalized func(*cluster)
	// compare runs after the load has ended, with the number of events in the log.
	compare func(c *cluster, events int64)
}

func features() []feature {
	return []feature{
		{held: (*cluster).useNextCommand},
		{finalized: (*cluster).finalizeStream, compare: (*cluster).compareStream},
		{held: (*cluster).wantSmallRecords, finalized: (*cluster).awaitLargeRecord},
		{held: (*cluster).awaitSagaOfNext, compare: (*cluster).compareSagas},
		{held: (*cluster).eraseAtLevel7, compare: (*cluster).compareLevel7},
		{
			held:      (*cluster).awaitLastingPollOfNext,
			finalized: (*cluster).awaitLastingPollOfNext,
			compare:   (*cluster).compareLevel8,
		},
		{compare: (*cluster).compareLevel9},
		{held: (*cluster).awaitBackupForOld, finalized: (*cluster).awaitBackupForNext},
		{compare: (*cluster).compareEntities}, // last, since it waits until no call is pending
	}
}

func (c *cluster) runHeld() {
	for _, f := range features() {
		if f.held != nil {
			f.held(c)
		}
	}
}

func (c *cluster) runFinalized() {
	for _, f := range features() {
		if f.finalized != nil {
			f.finalized(c)
		}
	}
}

// compare ends the load, and compares each feature with its plain loop.
func (c *cluster) compare() {
	c.load.finish()
	events := c.endLog()
	for _, f := range features() {
		if f.compare != nil {
			f.compare(c, events)
		}
	}
	c.t.Logf("%d processes; the longest time without an answer: %.1f s", c.launched, c.load.longest.Seconds())
}
