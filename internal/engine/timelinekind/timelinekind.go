// Package timelinekind names what an instance does to start or to recover. The names are the values of the field Kind
// of api.TimelineEntry, and the messages of their lines in the log.
package timelinekind

// The kinds of entry in a timeline.
const (
	Open     = "open"      // the store was opened and locked
	Probe    = "probe"     // the store was found to honour create-if-absent
	Find     = "find"      // the newest record was found, or the genesis record created
	TakeOver = "take over" // a record names this process, or begins its term
	Miss     = "miss"      // a member cannot be reached any more
	Restore  = "restore"   // vnodes were given their committed snapshots
	Ready    = "ready"     // every vnode has its state
	Attach   = "attach"    // a source continues after its committed position
	Move     = "move"      // vnodes stopped here, and continue on another member
	Replay   = "replay"    // a source or producer sent events again that vnodes had lost
	Emit     = "emit"      // an epoch committed before this start was emitted
	Retry    = "retry"     // something failed and is being retried
	Recover  = "recover"   // an operation succeeded after failures
	End      = "end"       // the instance ended
)
