//go:build !linux && !darwin && !freebsd && !windows

package disk

// freeRoom does not know this system, so it takes the room to be ample.
func freeRoom(string) uint64 { return ampleRoom }
