package api

import (
	"fmt"
	"time"
)

// TimelineEntry is something that an instance did to recover, at its start or after a failure.
type TimelineEntry struct {
	N    uint64        // number, from 1; a gap between two entries stands for forgotten ones
	At   time.Time     // when it ended
	Took time.Duration // duration; 0: too short to mention
	Kind string        // such as "restore", "ready" or "retry"
	// Detail describes the entry for people: names, epochs, numbers of snapshots, bytes and requests.
	Detail string
}

// String is the entry on one line, without its time.
func (e TimelineEntry) String() string {
	if e.Took == 0 {
		return fmt.Sprintf("%-9s  %s", e.Kind, e.Detail)
	}
	return fmt.Sprintf("%-9s  %s, in %v", e.Kind, e.Detail, e.Took.Round(10*time.Microsecond))
}
