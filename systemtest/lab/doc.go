// Package lab has no code, only measurements of whole clusters in virtual time: real instances, on a
// store that takes 20 ms for a request and a network that takes up to 1 ms each way. Its tests hold
// small clusters to their bounds, and this prints the table of docs/performance.md:
//
//	go test -tags slow ./systemtest/lab -run Table -lab.members 3,8,16,32,64 -timeout 30m -v
//
// Virtual time charges nothing for processor time, so the answers are those of members with cores to
// spare. The table has the processor time apart.
package lab
