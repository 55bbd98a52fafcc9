package backend

import (
	"github.com/sheaf-go/sheaf/vnode"
)

// Cut is a source's position at the sealed epoch.
type Cut struct {
	Source string
	At     uint64
	Ended  bool         // the source has said that no events follow
	Log    string       // the log that the source reads; empty for a resumable producer
	Newest vnode.Millis // time of the newest event up to At; 0 without event time

	// Fingerprint identifies what ends at At: an inlet's message, or the key of a resumable producer's event.
	// It is 0 for none.
	Fingerprint uint64 `json:",omitempty"`
	// CaughtUp is a time at which the log had no event after At; 0 if the source has never said so.
	CaughtUp vnode.Millis `json:",omitempty"`
}
