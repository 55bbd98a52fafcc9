package drill_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// trySheaf runs the command sheaf of a release, and returns its output.
func (c *cluster) trySheaf(release drill.Release, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	var notes strings.Builder
	cmd := exec.CommandContext(ctx, c.programs.path(release, "sheaf"), args...)
	cmd.Stderr = &notes
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("the %s sheaf %s: %w: %s", release, args[0], err, strings.TrimSpace(notes.String()))
	}
	return out, nil
}

// sheaf runs a command on the store of the entities, which must succeed.
func (c *cluster) sheaf(release drill.Release, args ...string) []byte {
	c.t.Helper()
	out, err := c.trySheaf(release, append(args, "--state", c.stores[entities])...)
	must(c.t, err)
	return out
}

// backUpWithNextCommand does what an operator does before the upgrade. The store and its backup must
// stay such that the old release reads them.
func (c *cluster) backUpWithNextCommand() {
	backups, restored := c.t.TempDir(), c.t.TempDir()
	c.sheaf(drill.Next, "pin", "--name", heldPin)
	c.sheaf(drill.Next, "backup", "--to", backups)
	_, err := c.trySheaf(drill.Old, "restore", "--from", backups, "--state", restored)
	must(c.t, err)
	_, err = c.trySheaf(drill.Old, "verify", "--state", restored)
	must(c.t, err)
}

// heldPin is the operator's own savepoint.
const heldPin = "held"

// inspection is a part of what sheaf inspect prints.
type inspection struct {
	Format  int
	Epoch   uint64
	Journal struct{ Notes int }
	Pins    []struct{ Name string }
	Erasing string // what a running round waits for
	Erased  string `json:"erased_through"`
}

func (c *cluster) inspect(release drill.Release) (found inspection) {
	must(c.t, json.Unmarshal(c.sheaf(release, "inspect", "--json"), &found))
	return found
}
