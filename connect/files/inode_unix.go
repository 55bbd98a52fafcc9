//go:build unix

package files

import (
	"fmt"
	"io/fs"
	"syscall"
)

// sharedInode names the inode of a file with several hard links; empty for any other file.
func sharedInode(info fs.FileInfo) string {
	if stat, is := info.Sys().(*syscall.Stat_t); is && stat.Nlink > 1 {
		return fmt.Sprint(stat.Dev, stat.Ino)
	}
	return ""
}
