package drill_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// nextEnd returns an event of the log that no member has read yet.
func (c *cluster) nextEnd() int64 {
	events := time.Since(c.began).Milliseconds() + 2000
	return events + drill.WindowSize/2 - events%drill.WindowSize // no doubt about the last closed window
}

// endLog ends the log at an event.
func (c *cluster) endLog(events int64) {
	file := filepath.Join(c.folder, drill.EndFile)
	must(c.t, os.WriteFile(file+".new", fmt.Append(nil, events), 0o600))
	must(c.t, os.Rename(file+".new", file))
}

type message struct{ value, cut int64 }

// readOutput returns messages by position. One may come again, but only with the same value.
func (c *cluster) readOutput(name string) map[string]message {
	text, err := os.ReadFile(filepath.Join(c.folder, name))
	must(c.t, err)
	all := map[string]message{}
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var position string
		var m message
		_, err := fmt.Sscan(line, &position, &m.value, &m.cut)
		must(c.t, err)
		if first, seen := all[position]; seen && first.value != m.value {
			c.t.Fatalf("position %s of %s had the values %d and %d", position, name, first.value, m.value)
		}
		all[position] = m
	}
	return all
}

// sortedOutput returns one value for each position.
func (c *cluster) sortedOutput(name string) (values []int64) {
	for _, m := range c.readOutput(name) {
		values = append(values, m.value)
	}
	slices.Sort(values)
	return values
}
