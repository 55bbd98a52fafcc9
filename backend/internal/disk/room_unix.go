//go:build linux || darwin || freebsd

package disk

import "syscall"

// freeRoom returns how many bytes a directory can still take.
func freeRoom(dir string) (bytes uint64, known bool) {
	var stat syscall.Statfs_t
	if syscall.Statfs(dir, &stat) != nil || stat.Blocks == 0 { // some file systems have no size
		return 0, false
	}
	return uint64(max(stat.Bavail, 0)) * uint64(stat.Bsize), true //nolint:unconvert // the types differ by system
}
