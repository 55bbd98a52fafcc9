//go:build slow

package stores_test

import (
	"os"
	"runtime/debug"
	"testing"

	"golang.org/x/sys/unix"
)

// TestMain keeps the copies of the stores in memory if it can. The tests create and sync so many small files that a
// disk doubles their processor time, and none of their crashes depends on what a sync does.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // instances are small and short-lived
	if hasRoomForTests(sharedMemory) {
		if err := os.Setenv("TMPDIR", sharedMemory); err != nil {
			panic(err)
		}
	}
	m.Run()
}

const sharedMemory = "/dev/shm"

// hasRoomForTests reports whether a folder takes a gigabyte, and programs too, since one test builds one.
// In a container, the shared memory often takes neither.
func hasRoomForTests(dir string) bool {
	var fs unix.Statfs_t
	if unix.Access(dir, unix.W_OK) != nil || unix.Statfs(dir, &fs) != nil {
		return false
	}
	return fs.Flags&unix.ST_NOEXEC == 0 && float64(fs.Bavail)*float64(fs.Bsize) >= 1<<30
}
