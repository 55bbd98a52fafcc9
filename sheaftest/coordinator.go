package sheaftest

import (
	"time"

	"github.com/sheaf-go/sheaf"
)

// Coordinator returns the number of the member that coordinates. Crash it to interrupt a call or a sink.
// After its crash, Coordinator waits until another member has taken over. One that is cut off counts
// until it is replaced.
func (c *Cluster[K, E, S]) Coordinator() int {
	c.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		named := c.newestStatus().Coordinator
		for i, m := range c.members {
			if c.runs(i) && m.in.Status().Member.Incarnation == named.Incarnation {
				return i
			}
		}
	}
	c.t.Fatalf("no running member has become the coordinator within %v", patience)
	return -1
}

// newestStatus returns that of the running member which knows the most, since the others may still
// name a coordinator that was replaced.
func (c *Cluster[K, E, S]) newestStatus() (newest sheaf.Status) {
	for i, m := range c.members {
		if !c.runs(i) {
			continue
		}
		if status := m.in.Status(); status.Record > newest.Record {
			newest = status
		}
	}
	return newest
}
