//go:build !linux

package continuous

// homeOf knows no home on this system, so each start after a crash waits for the lease to run out.
func homeOf(string) string { return "" }
