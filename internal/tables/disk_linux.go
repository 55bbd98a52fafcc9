package tables

import (
	"os"
	"syscall"
)

// freeLast makes a killed process free a file only after it has closed its sockets, by which the other
// members notice its end. Freeing can take half a second for each GB. Linux releases descriptors before
// mappings, so this maps a page that nobody reads. If that fails, the end is only noticed later.
func freeLast(f *os.File) (release func() error) {
	none := func() error { return nil }
	again, err := os.Open(f.Name()) // a mapping of f itself would be released with f
	if err != nil {
		return none
	}
	defer again.Close()
	page, err := syscall.Mmap(int(again.Fd()), 0, 1, syscall.PROT_NONE, syscall.MAP_SHARED)
	if err != nil {
		return none
	}
	return func() error { return syscall.Munmap(page) }
}

// punchHole frees a part of a file.
func punchHole(f *os.File, offset, size int64) error {
	const keepSize, punch = 1, 2 // FALLOC_FL_KEEP_SIZE, FALLOC_FL_PUNCH_HOLE
	return syscall.Fallocate(int(f.Fd()), keepSize|punch, offset, size)
}
