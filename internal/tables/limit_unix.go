//go:build unix

package tables

import "syscall"

// segmentsAtOnce returns how many segments may be open: a quarter of the files that the process may have.
func segmentsAtOnce() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return mostSegments
	}
	return int(max(1, min(limit.Cur/4, mostSegments)))
}
