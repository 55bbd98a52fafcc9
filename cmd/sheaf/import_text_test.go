//go:build slow

package main_test

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestImportReadsWhatAShellOfWindowsHasSaved(t *testing.T) {
	t.Parallel()
	state, to := makeState(t, counter[string](), "ann", "José"), t.TempDir()+"/imported"
	raw := says(t, "export --raw --state "+state)
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(raw)
	if err != nil {
		t.Fatal(err)
	}
	for cause, text := range map[string]string{
		"zero bytes": wide[2:],
		"not UTF-8":  strings.Replace(raw, "key", "k\xe9y", 1),
		"surrogate":  strings.Replace(wide, "k\x00e\x00", "\x3d\xd8e\x00", 1),
	} {
		call(t, "import", "--from", fileWith(t, text), "--state", to).want(t, 1, cause)
	}
	call(t, "import", "--from", fileWith(t, wide), "--state", to).want(t, 0)
	if got, want := sortedLines(exportOf(t, to)), sortedLines(exportOf(t, state)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
