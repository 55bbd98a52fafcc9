// Package figures counts the commands of an app of entities by their types, for the status of a member.
//
// A command whose caller waits is counted where that caller gets its outcome. Only there is the time
// until the durable reply known, and outcomes that no turn gives: a repeated request, a full queue, a
// time-out. Any other command is counted by its entity's owner, at the end of its turn.
package figures

import (
	"slices"
	"sync/atomic"
	"time"
)

// Outcome is how a command has ended.
type Outcome int

// The outcomes.
const (
	Done      Outcome = iota
	Refused           // by its method
	Fault             // see sheaf.Refusal
	Abandoned         // its caller has stopped waiting
	outcomes
)

// Unlisted stands for the index of an event that is no command of the app.
const Unlisted = -1

const buckets = 17

// Bounds returns the longest time of each bucket of replies.
func Bounds() [buckets]time.Duration {
	const ms = time.Millisecond
	return [...]time.Duration{
		ms / 4, ms / 2, ms, 5 * ms / 2, 5 * ms, 10 * ms, 25 * ms, 50 * ms, 100 * ms, 250 * ms, 500 * ms,
		time.Second, 2500 * ms, 5 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute,
	}
}

// Commands has the figures of one instance. It is safe for concurrent use.
type Commands struct {
	names  []string
	each   []command // by the index of the name
	bounds [buckets]time.Duration
	opened time.Time
}

// shards is the number of counters of one outcome. Vnodes run side by side, and would slow each other
// down if all wrote to one line of the processor's cache.
const shards = 8

type command struct {
	counts [shards]struct {
		of [outcomes]atomic.Uint64
		_  [32]byte
	}
	replies [buckets + 1]atomic.Uint64 // the last has those beyond all bounds
	took    atomic.Int64               // their sum, in microseconds: nanoseconds would overflow
}

// New returns the figures of the commands with some names.
func New(names []string) *Commands {
	return &Commands{names: names, each: make([]command, len(names)), bounds: Bounds(), opened: time.Now()}
}

// Now returns a time for [Commands.Replied]. It reads only the monotonic clock, which takes half as long.
func (cs *Commands) Now() time.Duration { return time.Since(cs.opened) }

// Count counts the command at an index. Any number will do for the place, such as that of a vnode.
func (cs *Commands) Count(index int, o Outcome, place uint) {
	if index != Unlisted {
		cs.each[index].counts[place%shards].of[o].Add(1)
	}
}

// Replied notes that a caller who has asked at some time has its durable reply now.
func (cs *Commands) Replied(index int, asked time.Duration) {
	if index == Unlisted {
		return
	}
	took := cs.Now() - asked
	bucket, _ := slices.BinarySearch(cs.bounds[:], took)
	c := &cs.each[index]
	c.replies[bucket].Add(1)
	c.took.Add(took.Round(time.Microsecond).Microseconds())
}

// Command is what was counted of one type.
type Command struct {
	Name     string
	Outcomes [outcomes]uint64
	Within   [buckets]uint64 // the replies up to each bound
	Replies  uint64
	Seconds  float64 // the sum of their times
}

// All returns the figures so far, in the order of the names. The receiver may be nil.
func (cs *Commands) All() (all []Command) {
	if cs == nil {
		return nil
	}
	for i, name := range cs.names {
		c, sum := &cs.each[i], Command{Name: name}
		for shard := range c.counts {
			for o := range sum.Outcomes {
				sum.Outcomes[o] += c.counts[shard].of[o].Load()
			}
		}
		for bucket := range sum.Within {
			sum.Replies += c.replies[bucket].Load()
			sum.Within[bucket] = sum.Replies
		}
		sum.Replies += c.replies[buckets].Load()
		sum.Seconds = float64(c.took.Load()) / 1e6
		all = append(all, sum)
	}
	return all
}
