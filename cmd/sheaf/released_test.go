package main_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// releasedStore returns a copy of the store that a release has left of a script.
func releasedStore(t *testing.T, release, script string) string {
	t.Helper()
	const scripts = "../../internal/promises/stores"
	archive := filepath.Join(scripts, releasetest.Archive(release, script))
	return filepath.Join(releasetest.Copy(t, archive), "store")
}

// TestReleasedJSONKeepsItsFields compares with what each release printed about a store of its own. Fields may be added.
func TestReleasedJSONKeepsItsFields(t *testing.T) {
	t.Parallel()
	for _, release := range append([]string{"v0.1.0"}, releasetest.Releases()...) {
		state := releasedStore(t, release, "elastic")
		for _, args := range [][]string{{"inspect", "--json"}, {"export"}, {"gc", "--dry-run", "--json"}} {
			released, err := os.ReadFile("testdata/" + release + "/" + args[0] + ".json")
			if err != nil {
				t.Fatal(err)
			}
			got := call(t, append(args, "--state", state)...).want(t, 0)
			wantFields(t, release+" "+args[0], jsonValues(t, got.out), jsonValues(t, string(released)))
		}
	}
}

func jsonValues(t *testing.T, text string) (all []any) {
	t.Helper()
	for d := json.NewDecoder(strings.NewReader(text)); len(all) == 0 || d.More(); {
		var value any
		if err := d.Decode(&value); err != nil {
			t.Fatalf("decode %q: %v", text, err)
		}
		all = append(all, value)
	}
	return all
}

// wantFields compares two values of JSON. Objects of got may have more fields.
func wantFields(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		fields, _ := got.(map[string]any)
		for name, value := range want {
			wantFields(t, path+"."+name, fields[name], value)
		}
	case []any:
		items, ok := got.([]any)
		if !ok || len(items) != len(want) {
			t.Fatalf("%s: got %v, want %v", path, got, want)
		}
		for i, value := range want {
			wantFields(t, fmt.Sprintf("%s[%d]", path, i), items[i], value)
		}
	default:
		if got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
}
