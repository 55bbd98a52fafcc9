//go:build !linux && !darwin && !freebsd && !windows

package disk

// freeRoom does not know this system.
func freeRoom(string) (bytes uint64, known bool) { return 0, false }
