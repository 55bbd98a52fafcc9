package releasetest

import (
	"os/exec"
	"path/filepath"
)

// UnpackJournal decompresses the journal of a store in that release's test data.
func UnpackJournal(store string) error {
	return exec.Command("gzip", "-dr", filepath.Join(store, "journal")).Run()
}
