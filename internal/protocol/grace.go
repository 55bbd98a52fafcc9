package protocol

import "time"

// grace keeps every record for some time, however quickly others follow. A reader in another
// process needs a dozen requests to find the newest record and to read what that names. If the floor
// moved by the number of records alone, a far reader would chase it for ever.
type grace struct {
	time  time.Duration // 0 for none
	aged  uint64        // this record is older than that
	young []noted       // some of the later ones, oldest first
}

// noted says that a record was the newest at some time.
type noted struct {
	seq uint64
	at  time.Duration
}

// graceSteps is how many times the floor may rise within the time of the grace.
const graceSteps = 5

// GiveGrace keeps the records from the newest on for some time. Older ones count as aged, or short
// terms would never collect.
func GiveGrace(c *CoordinatorRules, d time.Duration) {
	c.store.grace = grace{time: d, aged: c.rec.Seq}
}

func (g *grace) age(now time.Duration) {
	for len(g.young) > 0 && now-g.young[0].at >= g.time {
		g.aged = g.young[0].seq
		g.young = g.young[1:]
	}
}

// note takes the number of the newest record.
func (g *grace) note(seq uint64, now time.Duration) {
	g.age(now)
	if n := len(g.young); n == 0 || now-g.young[n-1].at >= g.time/graceSteps {
		g.young = append(g.young, noted{seq, now})
	}
}

// keeps returns the first record that must stay, given the first one that a sink needs.
func (g *grace) keeps(needed uint64) uint64 {
	if g.time == 0 {
		return needed
	}
	return min(needed, g.aged)
}
