//go:build !unix

package files

import "io/fs"

// sharedInode is empty, since a listing does not show hard links here.
func sharedInode(fs.FileInfo) string { return "" }
