package api

import "time"

// CommandStatus counts the commands of one type since this instance has started. Add up those of all
// members to get the cluster's.
//
// A command whose caller waits counts on the member through which it has asked, with the outcome that
// the caller has got. So a repeated request counts again, and one of a sheaf.Client counts nowhere. Any
// other command, as from a source, a timer or a step, counts on its entity's owner. So does each of its
// parts, and it counts again if a crash repeats it. One that panics counts as one fault, and later with
// the outcome after its fix.
type CommandStatus struct {
	Name string // the kind and the command, such as "Order.place"

	Done      uint64 // counter: commands that have succeeded
	Refused   uint64 // counter: those that their method has refused
	Faults    uint64 // counter: those that the server has failed, as by a panic; see sheaf.Refusal
	Abandoned uint64 // counter: those whose caller has stopped waiting

	// These describe the time from a caller's question until its durable reply, of any outcome.
	Replies uint64        // counter
	Seconds float64       // counter: the sum of their times
	Times   []ReplyBucket // ascending; empty without replies
}

// ReplyBucket is a part of a histogram.
type ReplyBucket struct {
	Within time.Duration
	Count  uint64 // counter: replies that have taken at most so long
}
