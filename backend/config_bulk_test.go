package backend_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
)

func TestDeepOrLargeFileIsRefusedUnparsed(t *testing.T) {
	t.Parallel()
	const n = 2000
	tables := "a=" + strings.Repeat("{a=", n) + "1" + strings.Repeat("}", n)
	for name, text := range map[string]string{
		"tables":                  tables,
		"lists":                   "a=" + strings.Repeat("[", n) + strings.Repeat("]", n),
		"a dotted key":            strings.Repeat("a.", n) + "a=1",
		"a header of quoted keys": "[" + strings.Repeat(`"a".`, n) + "a]",
		"many keys":               strings.Repeat("a=1\n", n),
		"between escaped quotes":  `b={c="\"",` + tables + `,d="\""}`,
		"between long strings":    "b={c=\"\"\"\n#\"\"\"\"," + tables + ",d='''\n'''}",
		"a long comment":          localState + "#" + strings.Repeat("x", 1<<20),
	} {
		file := filepath.Join(t.TempDir(), "sheaf.toml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := backend.Load(file)
		if wrong, is := errors.AsType[*backend.ConfigError](err); !is || wrong.Key != "the file" {
			t.Errorf("%s: got %.200v, want a refusal of the whole file", name, err)
		}
	}
}

func TestSignsInTextsAndCommentsDoNotCountAsDepth(t *testing.T) {
	t.Parallel()
	signs := strings.Repeat("a.[{=", 1000)
	for _, quote := range []string{`"`, `'`, `"""`, `'''`} {
		text := "# " + signs + "\n[state]\nbackend = 'local'\npath = " + quote + signs + quote
		if got, err := backend.Parse([]byte(text)); err != nil || got.Path != signs {
			t.Errorf("in %s: got the path %.20q and %.200v", quote, got.Path, err)
		}
	}
}
