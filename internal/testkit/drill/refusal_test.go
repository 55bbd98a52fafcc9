package drill_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// remedy is what the next release says beside a living member of the old.
const remedy = "stop all members, and then start them with this release"

// namesFormat is what the old release says of a store that has risen.
func namesFormat() string {
	return fmt.Sprintf("has format %d, this release reads up to %d", drill.NextFormat, drill.OldFormat)
}

// keepNextOut begins to replace the old members one by one. The first of the next release must be refused,
// and the old cluster goes on.
func (c *cluster) keepNextOut() {
	if c.shape == single {
		c.wantRefused(c.launch("n0", drill.Next, "-writes", "-opening=3s"), "is in use") // by the lock of the disk
	} else {
		c.stop(os.Kill, "n2")
		c.wantRefused(c.launch("n2", drill.Next, "-writes", "-opening=20s"), remedy)
		c.start("n2", drill.Old)
	}
	c.settle("the next release was kept out")
}

// keepOldOut tries the old release as a member, as the view and as the client, while the next one runs.
func (c *cluster) keepOldOut() {
	last := c.members[len(c.members)-1]
	c.stop(os.Kill, last)
	c.wantRefused(c.launch(last, drill.Old, "-writes"), namesFormat())
	c.start(last, drill.Next)
	if c.shape != single {
		c.wantRefused(c.launch(drill.View, drill.Old), namesFormat())
		c.wantRefused(c.launch(drill.Client, drill.Old, "-opening=3s"), "format") // it tries for so long
	}
	c.settle("the old release was kept out")
}

// wake lets an old member go on that has slept through the upgrade. It must answer no question, and end.
func (c *cluster) wake(p *process) {
	must(c.t, p.Resume())
	if n, err := p.take("woken", "woken"); err == nil {
		c.t.Fatalf("%v answers %d after the upgrade", p, n)
	}
	c.awaitEnd(p)
	c.wantRefused(p, "format")
}

// wantRefused expects that a process ends with an error that has a text, and has logged no change.
func (c *cluster) wantRefused(p *process, text string) {
	c.t.Helper()
	c.await("a refusal", func() error {
		if !p.HasEnded() && p.address() == "" {
			return fmt.Errorf("%v is still opening", p)
		}
		return nil
	})
	if !p.HasEnded() {
		c.t.Fatalf("%v has opened", p)
	}
	reason := p.reason()
	if reason == "" || !strings.Contains(reason, text) {
		c.t.Fatalf("%v does not say %q: %v", p, text, p.Err())
	}
	if len(p.changes) > 0 {
		c.t.Fatalf("%v was refused, but has changed the store: %q", p, p.changes)
	}
	c.t.Logf("       %v: %.250s", p, reason)
}

// wantOldToChangeNothing kills all processes. Then each program of the old release must be refused
// by the store alone, and leave all its bytes as they are.
func (c *cluster) wantOldToChangeNothing() {
	if c.shape == single {
		c.killWithNotes()
	}
	c.killAll()
	before := c.digests()
	wantUnchanged := func(who string) {
		after := c.digests()
		for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)) {
			if before[name] != after[name] {
				c.t.Fatalf("the old %s has changed %s", who, name)
			}
		}
	}
	for _, id := range c.members {
		c.wantRefused(c.launch(id, drill.Old), namesFormat())
		wantUnchanged(id)
	}
	commands := []string{
		"pin --name old", "pause-calls", "gc --retain 2", "rescale --vnodes 3", "drop-journal", "heal",
		"forget-source --source log", "drop-output --name out",
	}
	for _, command := range commands {
		_, err := c.trySheaf(drill.Old, append(strings.Fields(command), "--state", c.stores[entities])...)
		if !strings.Contains(fmt.Sprint(err), namesFormat()) {
			c.t.Fatalf("the old sheaf %s names no format: %v", command, err)
		}
		wantUnchanged("sheaf " + command)
	}
	c.t.Logf("       %d old commands are refused, and all %d files are unchanged", len(commands), len(before))
}

// digests returns those of all files in the store of the entities, its journal included.
// It leaves out the locks and temporary files of the disk, which are tidied before anything is read.
func (c *cluster) digests() map[string][sha256.Size]byte {
	all := map[string][sha256.Size]byte{}
	store := os.DirFS(c.stores[entities])
	must(c.t, fs.WalkDir(store, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasPrefix(name, ".sheaf/") {
			return err
		}
		data, err := fs.ReadFile(store, name)
		all[name] = sha256.Sum256(data)
		return err
	}))
	return all
}
