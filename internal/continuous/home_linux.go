package continuous

import (
	"crypto/sha256"
	"fmt"
	"os"
	"syscall"
)

// homeOf names a folder on this kernel; empty if it cannot. Whoever has the lock of the same home knows
// that the last process there has ended. A copy of the folder or of the machine has another home.
func homeOf(dir string) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	var folder syscall.Stat_t
	if err := syscall.Stat(dir, &folder); err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(boot, folder.Dev, folder.Ino)))
}
