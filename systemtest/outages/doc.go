// Package outages has no code, only tests and a benchmark of elastic clusters in which one member is lost or
// slow. They run real instances in virtual time, so processor time is free. A request to the store takes 20 ms,
// and a second for each 100 MB. All requests of one member share 400 MB/s, and a message takes up to 1 ms.
//
// Go gives virtual time only to tests, so TestPauses prints the lines of a benchmark:
//
//	go run ./bench/report -only Pauses
//
// TestLargestGroupServes draws splits and slow keys by seed, and checks who serves afterwards:
//
//	go test -tags slow ./systemtest/outages -run LargestGroup -splits.seeds 100
package outages
