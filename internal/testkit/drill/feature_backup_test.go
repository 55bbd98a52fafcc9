package drill_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// backupLocation returns the folder of the continuous backup, which the entities of a lone process have.
func (c *cluster) backupLocation() string { return filepath.Join(c.folder, "backup") }

// awaitBackup waits until the running release can restore the present epoch from the continuous backup.
func (c *cluster) awaitBackup() {
	if c.shape != single {
		return
	}
	p := c.process("n0")
	present, err := p.status()
	must(c.t, err)
	c.await("the continuous backup", func() error {
		store := c.t.TempDir()
		out, err := c.trySheaf(p.release, "restore", "--json", "--from", c.backupLocation(), "--state", store)
		if err != nil {
			return err
		}
		var restored struct{ Epoch uint64 }
		must(c.t, json.Unmarshal(out, &restored))
		if restored.Epoch < present.Epoch {
			return fmt.Errorf("it has epoch %d, want %d", restored.Epoch, present.Epoch)
		}
		_, err = c.trySheaf(p.release, "verify", "--state", store)
		must(c.t, err)
		return nil
	})
}

// compareBackup checks that the next release has continued the backup of the old.
func (c *cluster) compareBackup(drill.States, int64) { c.awaitBackup() }
