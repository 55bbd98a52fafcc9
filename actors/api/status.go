package api

import (
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// Status describes an instance at one moment. To make it, the instance looks at each vnode, source and producer, but at no
// key, and it does not read the store. So a program can call it every second. It encodes as JSON.
//
// The values from the newest known record (Term to Bytes) belong together, and lag behind the store if another writer
// has created newer records. The others are read one by one while the instance works: of two counts that grow together,
// one may be ahead. But no epoch appears committed before it is opened, and no sink ahead of the commits. A gauge is a
// current value; a counter ([Counts], Requests) only grows, from zero at each start.
type Status struct {
	Member  vnode.Member // this instance and its process
	Started time.Time    // start of this process

	Coordinator vnode.Member        // coordinator in the newest known record
	Members     []MemberStatus      // members in the newest known record, by instance
	Moving      int                 // gauge: vnodes that the coordinator plans to move
	Zone        ZoneStatus          // only in a dynamic cluster
	Peers       []remote.PeerStatus // only in a cluster, by instance
	Refused     map[string]uint64   // refused connections, either way, by kind of reason

	Term       uint64      // term of the newest known record
	Record     uint64      // sequence number of the newest known record
	Epoch      vnode.Epoch // newest committed epoch
	Segments   int         // gauge: live segments
	Bytes      int64       // gauge: stored bytes of live segments
	Restored   int         // gauge: owned vnodes whose state is loaded
	Owned      int
	OnTheirWay uint64 // gauge: events in flight between keys, which the next epoch applies

	Attempt  AttemptStatus // the epoch that is being committed, and its phase
	LastSeal SealStatus    // phases of the newest epoch that was committed since this start
	Phases   PhaseTimes    // counters: time in each phase
	Unsealed time.Duration // gauge: how long something has waited for a commit, at most since the last one

	Outputs   []OutputStatus   // sorted by name
	Sources   []SourceStatus   // sorted by name
	Producers []ProducerStatus // sorted by name
	Unread    []string         // sources and resumable producers that have not ended, and that no member reads
	Time      TimeStatus
	// Problems are the status warnings: operations that fail now and are retried, or that take longer
	// than 2 s, oldest first.
	Problems []Problem
	// Held names the limits that are reached now and make senders wait (backpressure).
	Held []string
	// HeldFor is how long all sources and producers of this instance have had to wait without a
	// break; 0 if they may send.
	HeldFor time.Duration
	// Bounds says how much of each limit on bytes is used.
	Bounds []BoundStatus
	Load   LoadStatus
	Tables TableStatus
	// Calls describes the calls of entities, by type: all on the coordinator, and else this member's slots.
	Calls []CallStatus
	// Presences counts the connections of this instance to entities.
	Presences PresenceStatus

	Level   LevelStatus
	Erasure ErasureStatus

	// Rejected describes the events that no dead-letter hook took. It stays after a flush has reported them.
	Rejected RejectedStatus
	// Kept counts the failed work in the vnodes of this instance.
	Kept KeptStatus

	Counts Counts
	// Requests counts the requests to the store since it was opened, by kind. Each retry counts.
	Requests backend.Requests

	// OverBudget says that the budget of records a second has delayed an epoch in the last three seconds.
	OverBudget bool

	Standby StandbyStatus
	Backup  BackupStatus

	// Commands has the figures of each command of an app of entities, sorted by name.
	Commands []CommandStatus
}

// StandbyStatus describes the copies of the vnodes that this member would inherit. It is zero without the
// setting cluster.standby, except while another member seems lost.
//
// A member loads copies only while its live heap is below 70 % of GOMEMLIMIT, and drops them from
// 85 % on. A status warning says how many it lacks, and a failover reads those from the store.
type StandbyStatus struct {
	Vnodes int           // gauge: vnodes that it should have a copy of
	Loaded int           // gauge: those of which it has one
	Epochs uint64        // gauge: committed epochs that the oldest copy lacks
	Behind time.Duration // gauge: since when that copy has not been brought up to date; 0 if it lacks nothing
}

// PhaseTimes sums up the phases of the epochs for which this instance has written a segment since its start.
type PhaseTimes struct {
	Epochs                          uint64
	Barrier, Capture, Write, Append time.Duration
}

// BoundStatus says how much of a limit is used. Of several producers or outputs, it is the one that uses most.
type BoundStatus struct {
	// Name is "in_flight", "history", "outboxes", "captures", "backlog" or "replies"; with App.Sends "sends",
	// with state.memory "changes", with a write-ahead log "journal", and with GOMEMLIMIT "memory".
	Name         string
	Bytes, Limit int64
}

// LoadStatus describes the events of this instance's vnodes, by samples. It covers the time between two calls for a status that were at least
// five seconds apart, and is zero before.
type LoadStatus struct {
	Rate    float64 // events per second
	Hottest float64 // share of the key with the most events, 0 to 1
}

// TableStatus describes the states of an instance with the setting state.memory; it is zero without.
type TableStatus struct {
	Memory        int64 // the setting
	StateBytes    int64 // gauge: keys and states in memory, as an estimate
	IndexBytes    int64 // gauge: indexes and filters in memory
	DiskBytes     int64 // gauge: files of on-disk state that are read from the local disk
	UncopiedBytes int64 // gauge: such files that are read from the store, until they are copied

	Hits       uint64 // counter: events whose key was in memory
	Misses     uint64 // counter: keys that were looked for on disk, also new ones
	Reads      uint64 // counter: reads from disk, for misses, timers, merges, Get and Scan
	StoreReads uint64 // counter: those of them that were requests to the store
}

// TimeStatus describes the watermark: the app's own clock, by which timers fall due.
//
// HeldBy may also name a source that has had no event with a time, or "sheaf:sent" for the events
// in flight between keys. Towards App.MinSources, a source counts only once it is attached and a
// committed epoch includes it, and a plain producer never counts.
type TimeStatus struct {
	Sealed         time.Time // time of the newest committed epoch, in the years 1 to 9999; zero if it has not begun
	ByEvents       bool      // it follows the events, and not the machine's clock
	HeldBy         string    // the source that is furthest behind and counts; without ByEvents, only a late one
	MissingSources int       // with ByEvents: the time stands until so many more sources are attached

	// Overdue is for how long the earliest timer of this instance's keys has been due by the
	// machine's clock; 0 if none is, and with the times of events unless the app follows its sources.
	// While the queue of an entity holds the timers back, it is at least how far the watermark lags.
	Overdue time.Duration
}

// MemberStatus says how much a member owns.
type MemberStatus struct {
	vnode.Member
	Vnodes  int
	Sources int // sources that it reads
}

// ZoneStatus names the failure domain with the most vnodes, and its share of all vnodes, 0 to 1. It is empty until the
// membership has reported the domains of the members.
type ZoneStatus struct {
	Largest string
	Share   float64
}

// Phase is a stage in the commit of an epoch.
type Phase string

// The phases of an epoch, in their order.
const (
	PhaseBarrier Phase = "barrier" // the sources name offsets, and the first vnode reaches all of them
	PhaseCapture Phase = "capture" // the other vnodes take their snapshots
	PhaseWrite   Phase = "write"   // the last segments are encoded and put
	PhaseAppend  Phase = "append"  // the record is created
)

// AttemptStatus describes the open attempt to commit an epoch; zero if none is open.
type AttemptStatus struct {
	Epoch    vnode.Epoch
	Opened   time.Time
	Phase    Phase
	Since    time.Time // start of this phase
	Captured int       // vnodes that have taken a snapshot or need none, out of Owned
	// Late is how long the next epoch has been due: it is opened once this one is committed.
	Late time.Duration
}

// SealStatus says how long the phases of a committed epoch took.
type SealStatus struct {
	Epoch                           vnode.Epoch
	Barrier, Capture, Write, Append time.Duration
	Bytes                           int64 // size of this instance's segments
}

// Total is the time from the opening to the commit.
func (s SealStatus) Total() time.Duration { return s.Barrier + s.Capture + s.Write + s.Append }

// Counts holds the counters, all since this start.
type Counts struct {
	AttemptCounts

	Applied  uint64 // events that vnodes took, including rejected and replayed ones; one with keys in several vnodes counts in each
	Replayed uint64 // events sent again to vnodes that had lost them in this process or did not respond
	Rejected uint64 // events that changed nothing; the dead-letter hook got them if there is one
	Panics   uint64 // restarts of vnodes after a panic of the app
	Foreign  uint64 // dropped batches: their sender neither reads the source nor opened the producer
	Dropped  uint64 // messages of actors that a bridge or an inlet has lost, without a sender to tell

	Slices     uint64 // restored snapshots: at the start, and after each restart of a vnode
	SliceBytes uint64 // uncompressed bytes of these snapshots

	Passes      uint64 // passes of garbage collection
	OldRecords  uint64 // deleted records
	OldSegments uint64 // deleted segments
}

// AttemptCounts counts attempts to commit epochs.
type AttemptCounts struct {
	Opened    uint64
	Sealed    uint64 // may include an epoch that the previous process opened, which Opened does not count
	Abandoned uint64 // attempts abandoned without a commit; their changes are part of a later epoch
	Relayed   uint64 // hops of sent events that needed no record of their own; Opened does not count them
}

// OutputStatus says how far the sink of an output is. On an instance that does not coordinate, it is what the newest known record
// says, which lags behind.
type OutputStatus struct {
	Name     string
	Epoch    vnode.Epoch // the sink has the messages of all epochs up to this one
	Behind   int         // gauge: epochs in spill files, and newer records, that the store keeps for the sink
	Bytes    int64       // gauge: bytes of spill files, which take the messages that a sink lacks within seconds
	Messages uint64      // counter: messages that the sink took from this instance since that began to coordinate
}

// SourceStatus describes a source, a resumable producer or an inlet.
type SourceStatus struct {
	Name     string
	Read     uint64 // position of the newest event read
	Sealed   uint64 // position of the newest event committed
	End      uint64 // position of the newest event in the log, if the source or its reader is an [Ender]; else 0
	InFlight int64  // gauge: bytes sent and not yet applied; the sources of an instance share them evenly
	Ended    bool

	Inlet *InletStatus `json:",omitempty"` // nil unless the source is an inlet
}

// InletStatus says how far an inlet is, in the numbers of its messages.
type InletStatus struct {
	Name   string // as the program gave it
	Read   uint64 // newest message that was read
	Sealed uint64 // newest message that is committed
	End    uint64 // newest message that is known to exist
}

// ProducerStatus describes a plain producer.
type ProducerStatus struct {
	Name     string
	Sent     uint64 // position of the newest event
	Unsealed int64  // gauge: bytes of uncommitted events and their batches
}

// RejectedStatus describes the events that were rejected without a dead-letter hook since this start, here or after they were
// sent from here.
type RejectedStatus struct {
	Count    uint64 // events; one may count again when its vnode restarts
	Origin   string // origin of the newest event
	Position uint64 // position of the newest event
	Reason   string // reason for the newest event
}

// KeptStatus counts the work that has failed while no caller, output or hook listened. Of the commands that
// wait in entities, it has only the bytes.
type KeptStatus struct {
	Keys    int   // whose work waits for a fix
	Waiting int   // events and timers of those keys
	Bytes   int64 // of these; from 64 MiB on, their inputs stop
	Letters int   // dead letters
	Counted int64 // dead letters that are lost, beyond the limits or by erasing
}
