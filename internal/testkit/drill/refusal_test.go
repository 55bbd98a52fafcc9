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

// wantNoFinalize expects that the method of a member and the command both refuse to finalize, and
// name exactly the members and the client that run the old release.
func (c *cluster) wantNoFinalize(id string) {
	var blames []string
	for _, p := range c.processes() {
		switch {
		case p.release != drill.Old || p.id == drill.View:
		case p.id == drill.Client:
			blames = append(blames, `client "`+p.id+"-") // its id ends with a random part
		default:
			blames = append(blames, fmt.Sprintf("member %q runs an older release", p.id))
		}
	}
	command := func() error {
		_, err := c.trySheaf(drill.Next, "finalize", "--state", c.stores[entities])
		return err
	}
	for _, finalize := range []func() error{c.process(id).finalize, command} {
		c.await(fmt.Sprintf("a refusal with %q", blames), func() error {
			err := finalize()
			if err == nil {
				c.t.Fatalf("the upgrade is finalized, although %s", blames)
			}
			lacks := func(blame string) bool { return !strings.Contains(err.Error(), blame) }
			if slices.ContainsFunc(blames, lacks) || strings.Count(err.Error(), "older release") != len(blames) {
				return err
			}
			c.t.Logf("    %v", err)
			return nil
		})
	}
}

// namesLevel reports whether an error of the old release blames the format of the store.
func (c *cluster) namesLevel(text string) bool {
	blame := fmt.Sprintf("has format %d, this release reads up to %d", drill.NextLevel, c.oldLevel)
	return strings.Contains(text, blame)
}

func (c *cluster) wantOldViewToFail() {
	c.await("the old view", func() error {
		_, err := c.process(drill.View).status()
		if !c.namesLevel(fmt.Sprint(err)) {
			return fmt.Errorf("it names no format: %w", err)
		}
		c.t.Logf("    old view: %v", err)
		return nil
	})
}

// wantRefused expects that a process of the old release ends, and blames a format.
func (c *cluster) wantRefused(p *process) {
	c.awaitEnd(p)
	reason := p.reason()
	if !strings.Contains(reason, "format") {
		c.t.Fatalf("the old %s names no format: %v", p.id, p.Err())
	}
	c.t.Logf("    old %s: %.250s", p.id, reason)
}

// wantOldToChangeNothing kills all processes. Then each program of the old release must be refused
// by the store alone, and leave all its bytes as they are.
func (c *cluster) wantOldToChangeNothing() {
	if c.shape == single {
		c.killWithNotes()
	}
	for _, p := range c.processes() {
		c.stop(p.id, os.Kill)
	}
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
		c.wantRefused(c.launch(id, drill.Old))
		wantUnchanged(id)
	}
	commands := []string{
		"pin --name old", "pause-calls", "gc --retain 2", "rescale --vnodes 3", "drop-journal", "heal",
		"forget-source --source log", "drop-output --name out",
	}
	for _, command := range commands {
		_, err := c.trySheaf(drill.Old, append(strings.Fields(command), "--state", c.stores[entities])...)
		if !c.namesLevel(fmt.Sprint(err)) {
			c.t.Fatalf("the old sheaf %s names no format: %v", command, err)
		}
		wantUnchanged("sheaf " + command)
	}
	c.t.Logf("    %d old commands are refused, and all %d files are unchanged", len(commands), len(before))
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
