//go:build slow

package systemtest_test

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// Readers search the page for the text of their error, so a reworded error must change the page.
func TestTroubleshootingQuotesTheSource(t *testing.T) {
	files := os.DirFS(root)
	var code strings.Builder
	err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(files, name)
		for line := range strings.Lines(string(text)) {
			if !strings.HasPrefix(strings.TrimSpace(line), "//") {
				code.WriteString(line)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	page := textOf(t, "docs/operate/troubleshooting.md")
	quotes := regexp.MustCompile(`(?m)^> (.+)$`).FindAllStringSubmatch(page, -1)
	if len(quotes) == 0 {
		t.Fatal("the page quotes no error")
	}
	for _, quote := range quotes {
		for part := range strings.SplitSeq(quote[1], "…") {
			if !strings.Contains(code.String(), strings.TrimSpace(part)) {
				t.Errorf("no error has the text %q", part)
			}
		}
	}
}
