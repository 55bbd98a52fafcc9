package drill

import "strconv"

// Release names one of the two builds.
type Release string

// The releases.
const (
	Old  Release = "old"
	Next Release = "next"
)

// The ids of the processes that are no members.
const (
	Client = "client"
	View   = "view"
)

// The files in the folder of a drill.
const (
	EndFile  = "end"   // the number of the log's last event; without it, the log grows
	Messages = "out"   // the output of the accounts
	Totals   = "total" // the result that counts all deposits
)

// Ended comes before the error in the last line of a process that has failed.
const Ended = "ENDED: "

// Event i of the log is a deposit of i. If i is a multiple of one of these, it does more.
const (
	SendEvery  = 10  // credits i to the account of the next event
	EmitEvery  = 20  // emits i
	TimerEvery = 50  // adds i to Ticks, by a timer
	CallEvery  = 100 // adds twice i to Charged, by a call
)

// AccountOf returns the id of the account that gets an event of the log.
func AccountOf(event int64) string { return strconv.FormatInt(event*7919%4999, 10) }

// Balance is what the log alone decides of an account.
type Balance struct {
	Count, Sum, Last int64 // of the deposits
	Disorder         int64 // deposits that came after a later one

	Credits, Ticks, Charged int64
}

// Crossings counts the calls that one release has made, and the other has ended.
type Crossings struct{ OldToNext, NextToOld int64 }

// States is what a scan has found.
type States struct {
	Accounts map[string]Balance
	Tills    map[string]int64 // the last number that each has given out
	Crossings

	Calls  int // pending ones
	Marked int // those with the new field, which only the next release sees
}

// Status is what the drill needs to know of a process. A view has only an epoch.
type Status struct {
	Epoch       uint64
	Coordinator string
	Members     int
	Moving      int // vnodes
	Owned       int
	Restored    int
	Unreadable  uint64 // connections that it has dropped for a frame that it cannot read
	Problems    string
}
