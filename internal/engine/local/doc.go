// Package local is one process of an instance, before it knows of any other: its goroutines, its actors, and what it knows and counts.
//
//	Process     the identity, the goroutines and the end of this process, with its Problems and its Timeline
//	Newest      the newest known record and attempt
//	System      the actor system, the long-lived actors, and the goroutines that run the turns of vnodes
//	Meters      the counters of the status
//	Stopwatch   the phases of the open attempt, and whether senders must wait for it
//
// Any goroutine may call a part. [Inbox], [News] and [FreeList] are small tools for the later packages. Package actors has the whole picture.
package local
