package driver

import (
	"cmp"
	"fmt"
	"go/format"
	"slices"
)

// edit replaces the bytes of a file from start up to end.
type edit struct {
	file       string
	start, end int
	text       string
}

// HasFix reports whether [Program.Fix] removes the mistake.
func (r Report) HasFix() bool { return len(r.edits) > 0 }

// Fix applies the fixes of the program's latest reports in memory, and returns the new texts by the
// names of their files. It fails if the result does not compile.
func (p *Program) Fix(reports []Report) (map[string][]byte, error) {
	byFile := map[string][]edit{}
	for _, r := range reports {
		for _, e := range r.edits {
			// Two steps that depend on one value suggest the same edits.
			if !slices.Contains(byFile[e.file], e) {
				byFile[e.file] = append(byFile[e.file], e)
			}
		}
	}

	texts := map[string][]byte{}
	for file, edits := range byFile {
		text, err := p.textOf(file)
		if err != nil {
			return nil, err
		}
		if texts[file], err = apply(text, edits); err != nil {
			return nil, fmt.Errorf("fix %s: %w", file, err)
		}
	}
	if err := p.Replace(texts); err != nil {
		return nil, fmt.Errorf("after the fixes, %w", err)
	}
	return texts, nil
}

// apply returns a text with some edits, formatted. Insertions at one place keep their order.
func apply(text []byte, edits []edit) ([]byte, error) {
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.start, b.start) })
	var edited []byte
	copied := 0
	for _, e := range edits {
		if e.start < copied || e.end > len(text) {
			return nil, fmt.Errorf("the edit at byte %d does not fit the text", e.start)
		}
		edited = append(edited, text[copied:e.start]...)
		edited = append(edited, e.text...)
		copied = e.end
	}
	edited = append(edited, text[copied:]...)
	return format.Source(edited)
}
