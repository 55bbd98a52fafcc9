//go:build linux || darwin || freebsd

package disk

import "syscall"

// freeRoom returns how many bytes a directory can still take, or 0 if that is not known.
func freeRoom(dir string) uint64 {
	var stat syscall.Statfs_t
	if syscall.Statfs(dir, &stat) != nil {
		return 0
	}
	return uint64(max(stat.Bavail, 0)) * uint64(stat.Bsize) //nolint:unconvert // the types differ by system
}
