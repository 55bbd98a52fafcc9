//go:build unix

package lifecycle

import (
	"errors"
	"os"
	"syscall"

	"github.com/sheaf-go/sheaf/backend"
)

// checkOwner refuses the directory of another user. Root could write there, but the program might not be
// able to read such a record, and nobody expects that of a command that only reads.
func checkOwner(place backend.Config) error {
	dir, local := place.LocalDir()
	if !local {
		return nil
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if stat, known := info.Sys().(*syscall.Stat_t); known && int(stat.Uid) != os.Geteuid() {
		return errors.New("the store belongs to another user")
	}
	return nil
}
