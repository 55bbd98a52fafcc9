//go:build !linux

package continuous

// homeOf knows no home on this system, so each start after a crash calls the roll.
func homeOf(string) string { return "" }
