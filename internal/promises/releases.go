package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

// folder is the folder of this program, from the root of the module.
const folder = "internal/promises"

// release holds the facts that a release recorded of one part.
type release struct {
	file  string
	facts surface.Facts
}

// releasesOf reads the facts of a part, the oldest release first. A missing file is an error.
func releasesOf(part string) ([]release, error) {
	var all []release
	for _, r := range []struct {
		name  string
		parts []string
	}{
		{"9f817fb", []string{"commands"}},
		{"exported-fields", []string{"api"}}, // of v0.4.0 and v0.5.0, whose own lists lack such facts
		{"v0.1.0", []string{"api", "commands", "config", "record"}},
		{"v0.2.0", allParts()},
		{"v0.3.0", allParts()},
		{"v0.4.0", allParts()},
		{"v0.5.0", allParts()},
		{"v0.6.0", allParts()},
		{"v0.7.0", allParts()},
	} {
		if !slices.Contains(r.parts, part) {
			continue
		}
		file := filepath.Join(folder, "released", r.name, part+".txt")
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		facts, err := surface.Parse(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, release{file, facts})
	}
	return all, nil
}
