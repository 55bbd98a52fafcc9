//go:build !linux

package disktest

import "testing"

// Small skips the test, since only Linux lets it mount a small file system.
func Small(t *testing.T, _ string) (dir string) {
	t.Helper()
	t.Skip("NOT TESTED: a full disk. Mounting a tmpfs needs Linux")
	return ""
}
