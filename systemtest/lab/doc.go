// Package lab has no code, only measurements of whole clusters in virtual time: real instances, on a
// store that takes 20 ms for a request and a network that takes up to 1 ms each way. Its tests hold
// small clusters to their bounds, and this prints the table of bench/SIMULATIONS.md:
//
//	go test -tags slow ./systemtest/lab -run Table -lab.members 3,8,16,32,64 -timeout 30m -v
//
// Virtual time charges nothing for processor time, so the answers are those of members with cores to
// spare. The table has the processor time apart.
//
// In the table:
//
//   - Callers make 400 requests a second, and every tenth request sends an event to another key.
//   - "Four hops" is the time that an event takes to pass from key to key four times, and then reach a
//     sink. It comes from a separate run, in which callers start only two such events a second.
//   - "Reply while sources catch up" also comes from a separate run, in which every member reads a
//     backlog. Callers make 100 requests a second, and keys send no events. The time is the median over
//     six seconds. The percentage is the speed of the sources, as a share of the top speed that the
//     members' cores allow.
//   - Each member applies the events of sources on two cores, and needs 20 µs for each event.
//
// Sources normally keep about half a second of work queued for the vnodes. Once a caller waits, they
// keep about 50 ms, or 100 ms if events are so cheap that about 30,000 are applied in 50 ms.
//
// The second table, of -run Share, comes from a CPU profile in which each goroutine has the label of its
// member. A request to the store in memory counts for the member that makes it, and the turns of
// vnodes count for all members evenly.
//
// This measures commands of entities after a burst, here with 16 members, a bucket of 80 ms and
// 80 MB/s, and 2,400 steps a second of 1,000 bytes. Bytes between members take no time.
//
//	go test -tags slow ./systemtest/lab -run TestLoad -lab.load '16 80 80 2400 1000 step' -v
package lab
