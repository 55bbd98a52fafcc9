// Command replay runs schedules of the test bed so that they repeat exactly, with the order of
// their goroutines.
//
//	go run ./internal/testkit/replay -seeds 100                    a campaign, for each test
//	go run ./internal/testkit/replay -test Together -from 7 -v     one seed, with its trace
//	go run ./internal/testkit/replay -from 7 -orders 40            one seed in 40 orders
//	go run ./internal/testkit/replay -seeds 50 -runs 2             check that seeds repeat
//	go run ./internal/testkit/replay -seeds 20 -- -bed.with tables with flags of the bed
//
// A schedule that fails prints its trace, and the command that repeats it. That holds for one
// commit, one version of Go and one platform, which must have 64 bits.
//
// # How it works
//
// The command reads the runtime of the installed Go, makes the small edits of edits.go, adds the
// files of the folder runtime, and builds the bed with -overlay. The installed files stay as they
// are, and the repository has no copy of one. An edit whose text does not occur exactly once stops
// the command. The first build compiles every package again.
//
// Each run has a process of its own, one processor and no garbage collection. The seed decides the
// features and the faults, as in the plain bed. Together with the number of the order, it also
// decides the next goroutine, the case of a select, the order of maps, ties of timers, UUIDs,
// crypto/rand, what GOMAXPROCS reports, and one of four styles:
//
//	in turn    goroutines run in the order in which they became ready, until they block
//	shuffled   any ready goroutine may be next
//	overtaken  a goroutine may also yield at a send, a select or an allocation
//	stalled    it may also sleep there, for up to 2 ms of virtual time
//
// Four successive orders have all styles. A run ends with a line that names its style, and counts
// its switches, draws and collections. Two runs agree if that line and their traces do.
//
// # Rules
//
//   - Keep the plain bed, and its run with the race detector. A replay has no parallelism and no
//     collector, and cannot repeat the order that a plain run had.
//   - After a change of Go, run .ci/long replay. Edits that still apply prove nothing.
//   - Let no address and no real time reach a message or the store. A few
//     bytes can change the schedule.
//   - A seed is no regression test: any change of code may change its order. Even a new line of
//     trace allocates, and so moves the places where goroutines yield. Write a test for the fault.
//
// # Traps
//
//   - A context cancels its children in the order of a map with pointers as keys. So addresses are
//     hashed by the order of their first use, which needs GODEBUG=cpu.aes=off.
//   - A select starts its timers in the order of their addresses. So a timer gets its rank among
//     those of one instant when it is made.
//   - The verb %p puts an address into a name. The comparison of outputs hides it, but the store
//     does not.
//   - A run that needs more than 3 GiB collects garbage after all, and need not repeat.
//   - A run inherits no variable of the environment.
//   - Go refuses an overlay for a toolchain that GOTOOLCHAIN has downloaded. Install that version.
//   - If two runs differ, the command prints the first line that does, but the cause is often
//     earlier. Let the files of the folder runtime print each draw, switch and point with its
//     callers, and find the first difference there.
package main
