package drill

import (
	"strconv"
	"time"
)

// Release names one of the two builds.
type Release string

// The releases.
const (
	Old  Release = "old"
	Next Release = "next"
)

// The formats in which the releases write.
const (
	OldFormat  = 11
	NextFormat = 12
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
	Sums     = "sums"  // the output of the stream
	Tries    = "tries" // of the calls of sagas: the saga, the call and its id
	Polls    = "polls" // the tries of the calls of steps: the call, the release and the id
)

// These begin lines in the log of a process.
const (
	Listens = "LISTENS: " // its address for the drill's requests, once it has opened
	Changed = "CHANGED: " // an object in the store of the entities
	Passes  = "PASSES: "  // a point before or after a write to that store
	Ended   = "ENDED: "   // its error, in the last line
)

// Event i of the log is a deposit of i. If i is a multiple of one of these, it does more.
const (
	SendEvery  = 10  // credits i to the account of the next event
	EmitEvery  = 20  // emits i
	TimerEvery = 50  // adds i to Ticks, by a timer
	CallEvery  = 100 // adds twice i to Charged, by a call
	SagaEvery  = 200 // begins a saga, which adds i to Held, and to Unheld if it is undone
)

// InletAccount gets a credit of i for each event i of the log, through the inlet of a cluster.
const InletAccount = "inlet"

// The stream sums the numbers of the events, by key and window.
const (
	StreamKeys = 20
	WindowSize = 1000 // events
)

// Ballast is the bytes that each event adds to the stream of the static cluster. A member then has
// about 500 KB in an epoch, which a record carries as on a bucket.
const Ballast = 6000

// Fate is what happens to a saga once it waits for its approval.
type Fate int64

// The fates.
const (
	Paid      Fate = iota
	Open           // it is approved only at the end of the drill
	Cancelled      // instead of the approval
	Declined       // its last step fails
	fates
)

// FateOf returns the fate of the saga that an event begins.
func FateOf(event int64) Fate { return Fate(event/SagaEvery) % fates }

// TripOf returns the id of that saga.
func TripOf(event int64) string { return strconv.FormatInt(event, 10) }

// Trip is what the drill needs to know of a saga.
type Trip struct {
	Fate             Fate
	Statuses         string // its own, and those of its steps
	BookedBy, PaidBy Release
}

// AccountOf returns the id of the account that gets an event of the log.
func AccountOf(event int64) string { return strconv.FormatInt(event*7919%4999, 10) }

// Balance is what the log alone decides of an account.
type Balance struct {
	Count, Sum, Last int64 // of the deposits
	Disorder         int64 // deposits that came after a later one

	Credits, Ticks, Charged, Held, Unheld, Refused int64
}

// Crossings counts the pieces of work that the old release has begun, and the next has ended.
type Crossings int64

// Add counts a piece, if it is such a one.
func (c *Crossings) Add(begun, ended Release) {
	if begun == Old && ended == Next {
		*c++
	}
}

// ClockEvery is the interval of the clock's schedule.
const ClockEvery = 500 * time.Millisecond

// Clock is what the drill needs to know of the entity with a schedule.
type Clock struct {
	First, Last time.Time // the planned times of its first and its newest run
	Counted     int64     // the runs, and the planned times that they have missed since the first
	Crossings   Crossings // from one run to the next
	Lines       int       // of its history
}

// HistoryLines is the length of a full history.
const HistoryLines = 3

// States is what a scan has found.
type States struct {
	Accounts  map[string]Balance
	Tills     map[string]int64 // the last number that each has given out
	Trips     map[string]Trip
	Crossings Crossings // of calls

	Clock Clock
	Tours map[string]string // the status of each

	Jobs   map[string]Job
	Naps   map[string]Nap
	Claims int // the questions that the steps of all jobs have asked

	Desks   map[string]Desk
	Parcels map[string]Parcel

	Rooms map[string]Room

	Calls int // pending ones
}

// Status is what the drill needs to know of an app in a process. A view has only an epoch.
type Status struct {
	Epoch       uint64
	Level       int
	Coordinator string
	Members     int
	Moving      int // vnodes
	Owned       int
	Restored    int
	Unreadable  uint64 // connections that it has dropped for a frame that it cannot read
	Problems    string
}
