package surface_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestRecordIsAsItsSourceSays finds a change of record.proto before its code is generated again.
func TestRecordIsAsItsSourceSays(t *testing.T) {
	declared := surface.Facts{}
	messages, fields := regexp.MustCompile(`(?ms)^message (\w+) \{(.*?)\n\}`), regexp.MustCompile(`(?m)^\s+([\w ]+) (\w+) = (\d+);`)
	for _, m := range messages.FindAllStringSubmatch(read(t, "../../../backend/recordpb/record.proto"), -1) {
		for _, f := range fields.FindAllStringSubmatch(m[2], -1) {
			declared[fmt.Sprintf("field %s.%s", m[1], f[2])] = f[1] + " = " + f[3]
		}
	}
	generated := surface.Record()
	if got := append(generated.BrokenBy(declared), declared.BrokenBy(generated)...); len(got) > 0 {
		t.Errorf("record.proto and its generated code differ: %q", got)
	}
}

// TestReleasedConfigsKeepTheirValues reads the files of each release. Together with those of the earlier releases, they set
// every key of that release.
func TestReleasedConfigsKeepTheirValues(t *testing.T) {
	var set string
	for _, release := range []struct {
		name  string
		files []string
	}{
		{"v0.1.0", []string{"in_process", "local", "static", "dynamic"}},
		{"v0.2.0", []string{"local", "dynamic"}},
		{"v0.3.0", []string{"local"}},
		{"v0.4.0", nil},
		{"v0.5.0", []string{"local"}},
		{"v0.6.0", []string{"local", "dynamic"}},
		{"v0.7.0", []string{"local"}},
	} {
		dir := filepath.Join("..", "released", release.name)
		for _, name := range release.files {
			text := read(t, filepath.Join(dir, name+".toml"))
			config, err := backend.Parse([]byte(text))
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if got, err := config.Encode(); err != nil || string(got) != text {
				t.Errorf("%s, read and written again: got\n%s(error %v), want\n%s", name, got, err, text)
			}
			set += config.String()
		}
		released, err := surface.Parse(read(t, filepath.Join(dir, "config.txt")))
		if err != nil {
			t.Fatal(err)
		}
		for subject := range released {
			if key, ok := strings.CutPrefix(subject, "key "); ok && !strings.Contains(set, key+" = ") {
				t.Errorf("no file up to %s sets %s", release.name, key)
			}
		}
	}
}
