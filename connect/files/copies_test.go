package files_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/connect/files"
)

func (f folder) whole() *files.Source[sale] {
	return files.NewSource(string(f), files.CSV[sale](), files.Config{})
}

func TestSourceStopsAtACopyUntilItIsRemoved(t *testing.T) {
	for _, name := range []string{
		"sales.csv.bak", "sales.csv.1", "sales (1).csv", "sales - Copy.csv", "sales2.csv", "Copy of sales.csv",
	} {
		dir := folder(t.TempDir())
		dir.put("sales.csv", header+"a,1\na,2\n")
		dir.put(name, header+"a,1\na,2\n")
		dir.put("z.csv", header+"z,1\n")
		r := tailOf(t, dir.whole(), 0)
		before, message, _ := strings.Cut(r.read(), "!")
		wantText(t, name, message, dir.path(name)+" repeats the bytes of sales.csv…")
		r.err = nil
		wantText(t, name+" again", r.read(), "!"+message)
		restarted := tailOf(t, dir.whole(), r.at)
		if got := restarted.read(); !errors.Is(restarted.err, files.ErrCopy) {
			t.Errorf("%s after a restart: got %s, want ErrCopy", name, got)
		}
		check(os.Remove(dir.path(name)))
		wantText(t, name+" removed", before+tailOf(t, dir.whole(), r.at).read(), "{a 1}{a 2}{z 1}end")
	}
}

// The copy sorts first, so its rows pass for those that were read.
func TestCopyOfAFileThatWasReadDoesNotCount(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("sales.csv", header+"a,1\n")
	r := tailOf(t, dir.whole(), 0)
	wantText(t, "first", r.read(), "{a 1}end")
	dir.put("sales (1).csv", header+"a,1\n")
	wantText(t, "copied", tailOf(t, dir.whole(), r.at).read(), "!"+dir.path("sales.csv")+" repeats the bytes of…")
	check(os.Remove(dir.path("sales.csv")))
	wantText(t, "removed", tailOf(t, dir.whole(), r.at).read(), "end")
}

func TestCopyOfAFileThatHasGrownSinceDoesNotCount(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("sales.csv", header+"a,1\na,2\n")
	dir.put("sales.csv.bak", header+"a,1\n")
	wantText(t, "read", tailOf(t, dir.whole(), 0).read(), "{a 1}{a 2}!"+dir.path("sales.csv.bak")+" repeats the…")
}

func TestFilesThatAreNoCopiesCount(t *testing.T) {
	const one = header + "a,1\n"
	long := header + strings.Repeat("\n", 100_000)
	for _, c := range [][5]string{
		{"1.csv", one, "2.csv", one, "{a 1}{a 1}end"},
		{"1.csv", one, "10.csv", one, "{a 1}{a 1}end"},
		{"1.csv", one, "21.csv", one, "{a 1}{a 1}end"},
		{"april.csv", one, "may.csv", one, "{a 1}{a 1}end"},
		{"a.csv", header, "a.csv.bak", header, "end"},
		{"a.csv", header, "a2.csv", one, "{a 1}end"},
		{"a.csv", long + "a,1", "a.csv.bak", long + "a,2", "{a 1}{a 2}end"},
	} {
		dir := folder(t.TempDir())
		dir.put(c[0], c[1])
		dir.put(c[2], c[3])
		wantText(t, c[2], tailOf(t, dir.whole(), 0).read(), c[4])
	}
}

// Earlier releases read a copy like any file.
func TestPositionBehindACopyContinues(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("a.csv", header+"a,1\n")
	dir.put("b.csv", header+"a,1\n")
	r := tailOf(t, dir.whole(), 0)
	wantText(t, "first", r.read(), "{a 1}{a 1}end")
	dir.move("b.csv", "a.csv.bak")
	dir.put("c.csv", header+"c,1\n")
	wantText(t, "restarted", tailOf(t, dir.whole(), r.at).read(), "{c 1}end")
}
