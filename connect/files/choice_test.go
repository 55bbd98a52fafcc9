//go:build unix

package files_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/sheaf-go/sheaf/connect/files"
)

func (f folder) once(pattern string) *files.Source[sale] {
	return files.NewSource(string(f), files.CSV[sale](), files.Config{Pattern: pattern})
}

func TestEachFileCountsOnceWhateverLinksItHas(t *testing.T) {
	dir, other := folder(t.TempDir()), folder(t.TempDir())
	dir.put("b", header+"b,1\n")
	dir.put("d", header+"d,1\n")
	other.put("x", header+"x,1\n")
	for name, target := range map[string]string{"a": "d", "c": dir.path("b"), "e": "a", "f": "deleted", "g": other.path("x"), "h": other.path("x")} {
		check(os.Symlink(target, dir.path(name)))
	}
	check(os.Link(dir.path("b"), dir.path("i")))
	r := tailOf(t, dir.once(""), 0)
	wantText(t, "all", r.read(), "{b 1}{d 1}{x 1}end")
	wantText(t, "only a link", tailOf(t, dir.once("a"), 0).read(), "{d 1}end")
	wantText(t, "trim", fmt.Sprint(dir.once("").Trim(t.Context(), r.at)), "…would take its place: remove i")
}

func TestMarkersAreNoData(t *testing.T) {
	dir := folder(t.TempDir())
	for _, name := range []string{"_SUCCESS", "_committed_4711", "_metadata", "_2026.csv", "a.csv", "a.csv.crc", "Thumbs.db", "~$a.csv"} {
		dir.put(name, header+name+",1\n")
	}
	wantText(t, "default", tailOf(t, dir.once(""), 0).read(), "{_2026.csv 1}{a.csv 1}end")
	wantText(t, "asked for", tailOf(t, dir.once("_s*"), 0).read(), "{_SUCCESS 1}end")
}

// Release v0.2.0 read markers and links like any file, so its positions are those of a folder with plain files in their places.
func TestPositionThatCountsMarkersAndLinksContinues(t *testing.T) {
	const marker, first, second = header + "m,0\n", header + "a,1\na,2\n", header + "b,1\nb,2\n"
	for i, want := range []string{"{a 1}{a 2}{b 1}{b 2}", "{a 2}{b 1}{b 2}", "{b 1}{b 2}", "{b 2}", "", "", ""} {
		plain, dir := folder(t.TempDir()), folder(t.TempDir())
		for n, text := range []string{marker, first, second, first} {
			plain.put(fmt.Sprint(n), text)
		}
		positions := make([]uint64, i+1)
		for old, n := tailOf(t, plain.once(""), 0).reader, 0; n <= i; {
			n += must(old.Read(t.Context(), make([]sale, i+1-n), positions[n:]))
		}
		dir.put("_committed_1", marker)
		check(os.Symlink("c", dir.path("a")))
		dir.put("b", second)
		dir.put("c", first)
		r := tailOf(t, dir.once(""), positions[i])
		wantText(t, fmt.Sprint("after row ", i+1), r.read(), want+"end")
		dir.put("d", header+"d,1\n")
		wantText(t, fmt.Sprint("restarted after row ", i+1), tailOf(t, dir.once(""), r.at).read(), "{d 1}end")
	}
}
